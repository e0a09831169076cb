# shellcheck shell=bash
# Sourced by the checks that run a story on the machines of booted_machines.py. They run as root, under `set -euo pipefail`.
#
# Sourcing installs the tools, and creates the folder $work and a cgroup, which are removed at exit. Without cgroup v2, it
# skips the check. The functions work on the image in the folder $image, which the caller may change.
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
hierarchy=$(findmnt --types=cgroup2 --first-only --noheadings --output=TARGET) ||
    { echo "skipped: the machines need cgroup v2"; exit 77; }
"$here/../../tools/dev/install" --build-only dpkg-dev iproute2 openssh-client
command -v systemd-nspawn >/dev/null || "$here/../../tools/dev/install" --build-only systemd-container

umask 022
work=$(mktemp -d "${TMPDIR:-/var/tmp}/tally-${0##*/}.XXXXXX")
image=$work/image
cgroup=$hierarchy$(sed -n 's/^0:://p' /proc/self/cgroup)/${work##*/}
trap 'rm -rf --one-file-system "$work"; find "$cgroup" -depth -type d -delete' EXIT
mkdir "$cgroup"

# in_image SCRIPT [UNSHARE_OPTION...]
in_image() {
    unshare --pid --fork --kill-child "${@:2}" chroot "$image" \
        env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec "$1" >"$work/log" 2>&1 </dev/null ||
        { cat "$work/log"; exit 1; }
}

# create_image SUITE [PACKAGE...]: the image has systemd, sshd, sudo and these packages.
create_image() {
    local system="--no-install-recommends systemd-sysv dbus libpam-systemd openssh-server sudo ${*:2}"
    "$here/bare" "$1" "$image"
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$image/usr/sbin/policy-rc.d"
    echo force-unsafe-io >"$image/etc/dpkg/dpkg.cfg.d/unsafe-io"
    in_image "apt-get update; apt-get --yes --download-only install $system"
    in_image "apt-get --yes install $system" --net
    mkdir -p "$image/srv/mirror/partial"
}

# mirror_dependencies FOLDER: download what the packages in this folder of the image depend on or recommend.
mirror_dependencies() {
    in_image "apt-get --yes --download-only -o Dir::Cache::Archives=/srv/mirror install $1/*.deb"
}

# Make the mirrored packages the only apt source, and prepare the image for its first boot.
finish_image() {
    in_image 'rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /usr/sbin/policy-rc.d /etc/ssh/ssh_host_*
        : >/etc/machine-id
        systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer e2scrub_all.timer e2scrub_reap.service \
            systemd-timesyncd.service console-getty.service sys-fs-fuse-connections.mount dev-hugepages.mount
        echo "deb [trusted=yes] copy:/srv/mirror ./" >/etc/apt/sources.list'
    (cd "$image/srv/mirror" && dpkg-scanpackages . >Packages 2>"$work/log")
}

# run_story SCRIPT ARGUMENT...: run a Python script of this folder in new namespaces, which have no route out.
run_story() (
    own=$cgroup/story.$BASHPID
    mkdir "$own"
    echo 0 >"$own/cgroup.procs"
    exec unshare --net --mount-proc --pid --cgroup --uts --ipc --fork --kill-child \
        timeout --foreground 30m python3 -u "$here/$1" "${@:2}"
)
