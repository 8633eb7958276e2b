"""Reads the members of each command's JSON output from the source code that builds it.

The reader follows the argument of ``print_result`` or ``to_json`` through dictionaries, lists, local
variables and calls. A comment above a key describes that member. A test compares the result with real
output, so a way of building JSON that the reader cannot follow does not go unnoticed.
"""

import ast
import importlib
import inspect
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache
from types import ModuleType

BUILDERS = (
    "noderotation.commands",
    "noderotation.doctor.report",
    "noderotation.output",
    "noderotation.simulator.demo",
)
"""The reader follows calls only into these packages."""
MANIFESTS = "noderotation.output.suggest.manifest"
"""This module writes RotationPolicies, which have a reference of their own."""
WITH_METHODS = (
    "noderotation.output.consolidation_advice",
    *(f"noderotation.simulator.demo.{name}" for name in ("comparison", "moveverdict", "report")),
)
"""The modules with methods that build members. Such a method has a unique name that ends in ``_fields``."""


@dataclass
class Member:
    """A JSON value. An object, or a list of objects, has ``members``."""

    description: str = ""
    is_list: bool = False
    members: dict[str, Member] = field(default_factory=dict)

    def merge(self, other: Member) -> None:
        """Add what another branch of the code puts in the same place."""
        self.description = self.description or other.description
        self.is_list = self.is_list or other.is_list
        for name, member in other.members.items():
            self.members.setdefault(name, Member()).merge(member)


def merged(values: Iterable[Member], *, is_list: bool = False) -> Member:
    result = Member(is_list=is_list)
    for value in values:
        result.merge(value)
    return result


@cache
def _source(module: ModuleType) -> tuple[ast.Module, list[str]]:
    text = inspect.getsource(module)
    return ast.parse(text), text.splitlines()


def _functions(tree: ast.AST) -> list[ast.FunctionDef]:
    return [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]


def _own_nodes(parent: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes of a function in their order, apart from those of its inner functions."""
    for node in ast.iter_child_nodes(parent):
        yield node
        if not isinstance(node, ast.FunctionDef):
            yield from _own_nodes(node)


@dataclass(frozen=True)
class _Scope:
    """A function in whose body expressions are read."""

    module: ModuleType
    function: ast.FunctionDef
    busy: frozenset[object] = frozenset()
    """The variables and functions that are being read, which a recursion must not enter again."""

    def read(self, node: ast.expr | None) -> Member:
        match node:
            case ast.Dict():
                return merged(map(self._entry, node.keys, node.values, strict=True))
            case ast.DictComp():
                return self._comprehension(node)
            case ast.List() | ast.ListComp():
                parts = node.elts if isinstance(node, ast.List) else [node.elt]
                return merged(map(self.read, parts), is_list=True)
            case ast.Name(id=name):
                return self._variable(name)
            case ast.Call():
                return self._call(node)
            case _:
                return merged(map(self.read, _alternatives(node)))

    def result(self) -> Member:
        """Return what the function returns or yields."""
        nodes = _own_nodes(self.function)
        return merged(self.read(e.value) for e in nodes if isinstance(e, ast.Return | ast.Yield))

    def _entry(self, key: ast.expr | None, value: ast.expr) -> Member:
        member = self.read(value)
        if key is None:
            return member
        if not isinstance(key, ast.Constant):
            return Member()
        member.description = self._comment_above(key)
        return Member(members={str(key.value): member})

    def _comment_above(self, key: ast.expr) -> str:
        lines = _source(self.module)[1]
        # The comment belongs to the first key of its line.
        if '"' in lines[key.lineno - 1][: key.col_offset]:
            return ""
        comment: list[str] = []
        for line in reversed(lines[: key.lineno - 1]):
            if not line.lstrip().startswith("# "):
                break
            comment.insert(0, line.strip().removeprefix("# "))
        return " ".join(comment)

    def _comprehension(self, node: ast.DictComp) -> Member:
        match node.generators[0].iter:
            case ast.Call(func=ast.Attribute(value=source, attr="items")):
                return self.read(source)
            case _:
                pass
        keys = ast.fix_missing_locations(ast.Expression(ast.ListComp(node.key, node.generators)))
        try:
            names = eval(compile(keys, "keys", "eval"), dict(vars(self.module)))  # noqa: S307 - our source
        except NameError:
            # The keys are data, such as the names of NodePools.
            return Member()
        return Member(members={name: Member() for name in names})

    def _variable(self, name: str) -> Member:
        if (self.function, name) in self.busy:
            return Member()
        inner = _Scope(self.module, self.function, self.busy | {(self.function, name)})
        found = []
        for node in (*_source(self.module)[0].body, *_own_nodes(self.function)):
            match node:
                case (
                    ast.Assign(targets=[ast.Name(id=target)], value=value)
                    | ast.AnnAssign(target=ast.Name(id=target), value=ast.expr() as value)
                    | ast.AugAssign(target=ast.Name(id=target), value=value)
                ) if target == name:
                    found.append(inner.read(value))
                case ast.Assign(
                    targets=[ast.Subscript(value=ast.Name(id=target), slice=key)], value=value
                ) if target == name:
                    found.append(inner._entry(key, value))
                case _:
                    pass
        return merged(found)

    def _call(self, call: ast.Call) -> Member:
        match call:
            case ast.Call(func=ast.Name(id="list"), args=[items]):
                return merged([self.read(items)], is_list=True)
            case ast.Call(func=ast.Name(id="next"), args=[items, *_]):
                return self.read(items)
            case ast.Call(func=ast.Name(id="map"), args=[function, *_]):
                return self._call(ast.Call(function, [], []))
            case _:
                pass
        found = self._resolve(call.func)
        if found is None or found.function in self.busy:
            return Member()
        result = _Scope(found.module, found.function, self.busy | {found.function}).result()
        # A builder with **keywords adds them as members.
        if found.function.args.kwarg:
            result.merge(Member(members={str(each.arg): Member() for each in call.keywords}))
        return result

    def _resolve(self, callee: ast.expr) -> _Scope | None:
        match callee:
            case ast.Name(id=name):
                inner = [each for each in _functions(self.function) if each.name == name]
                if inner:
                    return _Scope(self.module, inner[0])
                return _scope_of(getattr(self.module, name, None))
            case ast.Attribute(value=ast.Name(id=owner), attr=name) if isinstance(
                getattr(self.module, owner, None), ModuleType
            ):
                return _scope_of(getattr(getattr(self.module, owner), name))
            case ast.Attribute(attr=name) if name.endswith("_fields"):
                (method,) = (each for each in _scopes(WITH_METHODS) if each.function.name == name)
                return method
            case _:
                return None


def _alternatives(node: ast.expr | None) -> list[ast.expr]:
    """Return the parts of an expression that can end up in its value."""
    match node:
        case ast.IfExp(body=first, orelse=second) | ast.BinOp(left=first, right=second):
            return [first, second]
        case ast.BoolOp(op=ast.And(), values=[*_, last]):
            return [last]
        case ast.BoolOp(values=values):
            return values
        # A function that returns a pair has the JSON first, and the text second.
        case ast.Starred(value=part) | ast.GeneratorExp(elt=part) | ast.Tuple(elts=[part, *_]):
            return [part]
        case _:
            return []


def _scope_of(function: object) -> _Scope | None:
    if not inspect.isfunction(function):
        return None
    if not function.__module__.startswith(BUILDERS) or function.__module__ == MANIFESTS:
        return None
    scopes = _scopes([function.__module__])
    return next(each for each in scopes if each.function.name == function.__name__)


def _scopes(modules: Iterable[str]) -> Iterator[_Scope]:
    for module in map(importlib.import_module, modules):
        for function in _functions(_source(module)[0]):
            yield _Scope(module, function)


def printed_by(modules: Iterable[str]) -> Member:
    """Return every JSON object that these modules print, merged into one."""
    found = []
    for scope in _scopes(modules):
        for node in _own_nodes(scope.function):
            match node:
                case (
                    ast.Call(func=ast.Name(id="print_result"), args=[_, value, *_])
                    | ast.Call(func=ast.Name(id="to_json"), args=[value, *_])
                    | ast.Call(func=ast.Attribute(attr="dumps"), args=[value, *_])
                ):
                    found.append(scope.read(value))
                case _:
                    pass
    return merged(found)
