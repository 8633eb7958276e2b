# Usage: machine.sh FOLDER CONTAINERD KUBELET_COMMAND...
# Runs one node in the mount and PID namespaces that machines.py has created. The node's disk is in FOLDER.
set -eu
[ $$ = 1 ] || { echo 'This script must run in new namespaces. Use `make e2e-node`.' >&2; exit 2; }
folder=$1 containerd=$2
shift 2

mount -t tmpfs run /run
. "$(dirname "$0")/mount_proc.sh"
mkdir "$folder/log"
mount --bind "$folder/lib" /var/lib
mount --bind "$folder/log" /var/log
mount --make-rshared /

# containerd finds its shim on PATH, and the shim must have the same version.
PATH=$(dirname "$containerd"):$PATH "$containerd" --config "$folder/containerd.toml" >"$folder/containerd.log" 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do
    kill -0 $!
    sleep 0.1
done
"$@" &
wait $!
