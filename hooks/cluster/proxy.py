"""Chooses the proxy for the API server by kubectl's rules, and opens connections through it.

The client library is not enough for this. It lets NO_PROXY override a kubeconfig's ``proxy-url``, sends no
password to an HTTP proxy, and resolves the API server's name locally for a SOCKS5 proxy.
"""

import base64
import copy
import os
import re
from collections.abc import Callable
from typing import Final
from urllib.parse import unquote, unquote_to_bytes, urlsplit
from urllib.request import getproxies

from kubernetes.client import Configuration
from kubernetes.client.rest import RESTClientObject, should_bypass_proxies
from urllib3 import PoolManager, ProxyManager
from urllib3.contrib.socks import SOCKSProxyManager
from urllib3.util import parse_url

from hooks.cluster.errors import NotConfigured

_LOOPBACK: Final = frozenset({"localhost", "127.0.0.1", "::1"})
_SOCKS_SCHEMES: Final = frozenset({"socks5", "socks5h"})
_SCHEMES: Final = frozenset({"http", "https", *_SOCKS_SCHEMES})
_ADVICE: Final = "Write http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT"


def choose_proxy(server: str, proxy_url: object = None) -> str | None:
    """Return the URL of the proxy for the API server at the URL ``server``, or None to connect directly.

    ``proxy_url`` is the kubeconfig's field, if it has one. Raise NotConfigured if the URL is invalid.
    """
    # As in kubectl, no environment variable overrides the kubeconfig, not even NO_PROXY.
    if proxy_url is not None:
        source = "the kubeconfig's `proxy-url`"
        if not isinstance(proxy_url, str):
            raise NotConfigured(f"the value in {source} is not a string. {_ADVICE}")
        _check_url(proxy_url, source)
        return proxy_url
    proxies = getproxies()
    url = proxies.get(urlsplit(server).scheme) or proxies.get("all")
    if not url:
        return None
    # Like Go clients, ignore the proxy from the environment for a loopback address.
    if urlsplit(server).hostname in _LOOPBACK:
        return None
    if should_bypass_proxies(server, proxies.get("no", "")):
        return None
    source = _variables_with(url)
    # Go accepts HOST:PORT in the environment, although not in a kubeconfig.
    if "://" not in url:
        url = f"http://{url}"
    _check_url(url, source)
    return url


def make_pool(configuration: Configuration) -> PoolManager:
    """Return a pool of connections to the API server, through ``configuration.proxy`` if that is set."""
    without_proxy = copy.copy(configuration)
    without_proxy.proxy = None
    make_client: Callable[..., RESTClientObject] = RESTClientObject
    direct = make_client(without_proxy).pool_manager
    if not configuration.proxy:
        return direct
    # The password is passed separately, because urllib3 puts the URL in its error messages.
    url = urlsplit(configuration.proxy)
    address = url.netloc.rpartition("@")[2]
    user = url.username or ""
    password = url.password or ""
    if url.scheme in _SOCKS_SCHEMES:
        # kubectl lets the proxy resolve the API server's name, which is often private. urllib3 does that
        # only for socks5h.
        return SOCKSProxyManager(
            f"socks5h://{address}", unquote(user), unquote(password), **direct.connection_pool_kw
        )
    headers = {}
    if url.username is not None:
        login = base64.b64encode(unquote_to_bytes(f"{user}:{password}")).decode()
        headers["Proxy-Authorization"] = f"Basic {login}"
    return ProxyManager(
        f"{url.scheme}://{address}", proxy_headers=headers, **direct.connection_pool_kw
    )


def without_login(url: str) -> str:
    """Return a proxy's URL without its user and password, even if the URL is invalid."""
    return re.sub(r"^(\w+://)?.*@", r"\1", url, flags=re.DOTALL)


def _check_url(url: str, source: str) -> None:
    """Raise NotConfigured if the proxy's URL is invalid."""
    if _is_valid(url):
        return
    message = f"the proxy {without_login(url)!r} in {source} is invalid. {_ADVICE}"
    if "@" in url:
        message += ", and percent-encode special characters in the user and the password"
    raise NotConfigured(message)


def _is_valid(url: str) -> bool:
    try:
        parts = urlsplit(url)
        port = parts.port
        # urllib3 refuses some host names that the standard library accepts.
        parse_url(url)
    except ValueError:
        return False
    if parts.scheme not in _SCHEMES or not parts.hostname or port == 0:
        return False
    if re.search(r"\s", url):
        return False
    # After a `/`, `?` or `#` in the password, the user would be mistaken for the host.
    return "@" not in parts.path + parts.query + parts.fragment


def _variables_with(url: str) -> str:
    """Return the names of the environment variables that specify this proxy, for a message."""
    found = [
        f"${name}"
        for name, value in sorted(os.environ.items())
        if name.lower().endswith("_proxy") and value == url
    ]
    # On macOS and Windows, Python also reads the settings of the system.
    return " and ".join(found) or "the system's settings"
