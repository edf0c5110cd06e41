#!/bin/sh
# For udev: the names that systemd is to know for the device of an engine, /dev/drbdN and the links to it.
# drbd-device-names.sh LABEL, which is the name of the file behind a loop device, or the UUID of a mapping.

PATH=/usr/sbin:/usr/bin:/sbin:/bin
export PATH
label=${1:?usage: drbd-device-names.sh LABEL}

minor=${label##*lockstep:drbd}
minor=${minor#-auto}
minor=${minor%%:*}
case $minor in
    '' | *[!0-9]*) exit 1 ;;
esac
# What has a blank in its name can't be said here.
printf '/dev/drbd%s%s\n' "$minor" \
    "$(find /dev/drbd -type l -lname "*/drbd$minor" ! -name '*[[:space:]]*' -printf ' %p' 2>/dev/null)"
