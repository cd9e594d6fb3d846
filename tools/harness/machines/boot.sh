#!/usr/bin/env bash
# The first process of a simulated machine. It must run in new mount, UTS and PID namespaces. FOLDER/NAME is the machine's disk.
#   boot.sh FOLDER NAME NODE PACKAGE
set -euo pipefail
folder=$1 name=$2 root=$1/$2
[[ $$ == 1 ]]
hostname "$name"
mkdir -p "$root"/{proc,sys,tmp,run,etc,root,machines,opt/{bin,mon,harness},var/{lib,cache,log}}
for path in /bin /sbin /lib* /usr; do
  if [[ -L $path ]]; then cp -a "$path" "$root"; else mkdir -p "$root$path" && mount --bind -o ro "$path" "$root$path"; fi
done
mkdir -p "$root/dev" && mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
mount --bind -o ro /sys "$root/sys"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mkdir -p "$root/run/systemd/system"
mount --bind "$folder" "$root/machines"
mount --bind -o ro "$(dirname "$0")" "$root/opt/harness"
mount --bind -o ro "$4" "$root/opt/mon"
touch "$root/opt/bin/node" && mount --bind -o ro "$3" "$root/opt/bin/node"

if [[ ! -f $root/etc/passwd ]]; then
  cp -a /etc/{nsswitch.conf,ld.so.cache,pam.d,security} "$folder/hosts" "$root/etc"
  echo root:x:0:0::/root:/bin/bash > "$root/etc/passwd"
  echo root:x:0: > "$root/etc/group"
  for program in mon mon-broker monctl; do
    printf '#!/bin/sh\nexec node /opt/mon/bin/%s.cjs "$@"\n' $program > "$root/opt/bin/$program"
    chmod +x "$root/opt/bin/$program"
  done
fi
exec chroot "$root" bash -c 'systemctl default; echo booted; sleep infinity & wait'
