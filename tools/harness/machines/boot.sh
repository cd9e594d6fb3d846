#!/usr/bin/env bash
# Boots a machine with systemd, in a container that shares this machine's /usr. It must run in a new mount namespace. FOLDER/NAME is
# the machine's disk, and each CGROUP is a control group that nothing else uses.
#   boot.sh FOLDER NAME NODE PACKAGE NETWORK_NAMESPACE CGROUP…
set -euo pipefail
folder=$1 name=$2 root=$1/$2
for cgroup in "${@:6}"; do mkdir -p "$cgroup" && echo $$ > "$cgroup/cgroup.procs"; done
mkdir -p "$root"/{etc/systemd/system,root,opt/bin,var/{lib,cache,log}}
for path in /bin /sbin /lib* /usr; do
  if [[ -L $path ]]; then cp -a "$path" "$root"; else mkdir -p "$root$path" && mount --bind -o ro "$path" "$root$path"; fi
done

if [[ ! -f $root/etc/passwd ]]; then
  cp -a /etc/{nsswitch.conf,ld.so.cache,os-release,pam.d,security} "$folder/hosts" "$root/etc"
  echo root:x:0:0::/root:/bin/bash > "$root/etc/passwd"
  echo root:x:0: > "$root/etc/group"
  # Without an id this would be a first boot, which enables every service in /usr.
  systemd-id128 new > "$root/etc/machine-id"
  mkdir -p "$root/opt/lib/node_modules/@mon" && ln -sfn /opt/mon "$root/opt/lib/node_modules/@mon/broker"
  for program in mon mon-broker monctl; do
    printf '#!/bin/sh\nexec node /opt/mon/bin/%s.cjs "$@"\n' $program > "$root/opt/bin/$program"
    chmod +x "$root/opt/bin/$program"
  done
fi
exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=passive --resolv-conf=off --timezone=off --link-journal=no \
  --directory="$root" --hostname="$name" --machine="$(basename "$6")" --network-namespace-path="$5" \
  --bind="$folder:/machines" --bind-ro="$(dirname "$0"):/opt/harness" --bind-ro="$4:/opt/mon" --bind-ro="$3:/opt/bin/node"
