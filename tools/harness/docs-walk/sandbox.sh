#!/usr/bin/env bash
# Runs a script as if on a fresh machine: with only system files, no other processes, and only a loopback network, to which the
# host names in the docs resolve. What the script writes to its root file system is discarded when it ends.
#   DOCS_NODE=/path/to/node DOCS_PACKAGE=/unpacked/product DOCS_COMPILE_CACHE=/shared/folder sandbox.sh ROOT SCRIPT
# ROOT is a new directory. All sandboxes share Node's compile cache, so that only the first compiles the programs.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
if [[ ${3-} != inside ]]; then
  run=(unshare --mount --net --pid --fork --kill-child)
  if [[ $(id -u) != 0 ]]; then
    # Some systems let only root make namespaces.
    if unshare --map-root-user true 2> /dev/null; then run+=(--map-root-user); else run=(sudo -nE "${run[@]}"); fi
  fi
  exec "${run[@]}" bash "$0" "$1" "$2" inside
fi
root=$1
mkdir -p "$root"
ip link set lo up
# The mount disappears with the namespaces. Outside them, ROOT stays empty.
mount -t tmpfs tmpfs "$root"
mkdir -p "$root"/{proc,sys,tmp,etc/mon,var/lib/mon,backups,home,root,source,package,compiled}
for path in /bin /sbin /lib* /usr /dev; do
  if [[ -L $path ]]; then cp -a "$path" "$root"; else mkdir "$root$path" && mount --rbind "$path" "$root$path"; fi
  # A page that installs a program must not change the real system.
  if [[ ! -L $path && $path != /dev ]]; then mount -o remount,bind,ro "$root$path"; fi
done
mount -t proc proc "$root/proc"
mount --rbind "$here/../../.." "$root/source"
mount --bind "$DOCS_PACKAGE" "$root/package"
# With sudo the cache is not shared, because the user could not remove its files.
if [[ -z ${SUDO_UID-} ]]; then mount --bind "$DOCS_COMPILE_CACHE" "$root/compiled"; fi
for program in node-exporter promtool vmagent; do
  folder=$here/../../../.mon/$program
  if [[ -d $folder ]]; then mkdir -p "$root/programs/$program" && mount --bind "$folder" "$root/programs/$program"; fi
done
touch "$root/node"
mount --bind "$DOCS_NODE" "$root/node"
cp -a /etc/{passwd,group,nsswitch.conf,ld.so.cache,alternatives} "$root/etc" 2> /dev/null || true
echo "127.0.0.1 localhost mon-1 mon-1.example.org" > "$root/etc/hosts"
cp "$2" "$root/page.sh"
exec chroot "$root" /usr/bin/env -i HOME=/home NODE_COMPILE_CACHE=/compiled PATH=/source/tools/harness/docs-walk/bin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin \
  bash -c 'cd && exec bash /page.sh'
