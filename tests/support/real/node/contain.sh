# Usage: contain.sh FOLDER BRIDGE ADDRESS/PREFIX SERVICES COMMAND...
# Prepares the namespaces that launch.py has created, and runs the command in them. Only FOLDER is writable.
set -eu
[ $$ = 1 ] || { echo 'This script must run in new namespaces. Use `make e2e-node`.' >&2; exit 2; }
folder=$1 bridge=$2 address=$3 services=$4
shift 4

mount -t tmpfs run /run
mount --bind "$folder" "$folder"
findmnt --real --list --noheadings --output TARGET | while read -r target; do
    [ "$target" = "$folder" ] || mount -o remount,bind,ro "$target"
done
. "$(dirname "$0")/mount_proc.sh"
echo '127.0.0.1 localhost' >/run/hosts
mount --bind /run/hosts /etc/hosts

# In the new cgroup namespace, the root of each hierarchy is the child cgroup that launch.py has created.
hierarchies=$(findmnt --types cgroup,cgroup2 --raw --noheadings --output TARGET,FSTYPE,FS-OPTIONS)
umount --recursive /sys
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs cgroups /sys/fs/cgroup
echo "$hierarchies" | while read -r target type options; do
    mkdir "$target"
    mount -t "$type" -o "$(echo "$options" | sed 's/,release_agent=[^,]*//')" cgroup "$target"
done

# The bridge connects the Pods, the nodes and the control plane. No interface leads out of the namespace.
ip link set lo up
ip link add "$bridge" address 02:00:00:00:00:01 type bridge
ip address add "$address" dev "$bridge"
ip link set "$bridge" up
ip route add "$services" dev "$bridge"
# A Pod reaches another Pod's Service through the bridge's address.
echo 1 >/proc/sys/net/ipv4/ip_forward

# The shell stays process 1, and reaps orphaned processes.
"$@" &
wait $!
