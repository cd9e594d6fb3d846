#!/bin/sh
# Copies the built programs into the layout of the image. Usage: assemble.sh <root>
set -eu
cd "$(dirname "$0")/../.."
mkdir -p "$1/opt" "$1/usr/local/bin"
cp -R apps/mon/dist "$1/opt/mon"
cp deploy/container/healthy.mjs "$1/opt/mon"
for program in mon-broker mon-agent monctl; do
  chmod +x "$1/opt/mon/bin/$program.cjs"
  ln -s "../../../opt/mon/bin/$program.cjs" "$1/usr/local/bin/$program"
done
