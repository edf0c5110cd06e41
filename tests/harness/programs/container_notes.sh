#!/bin/sh
# The server of each test container. It keeps each record in all directories of $PLACES and $MORE, and passes it to $PEERS.
# A request is one line: a record, or "list". The answer has a line for each place, and then "ok".
# shellcheck disable=SC2086 # the lists are split into words
if [ $# = 0 ]; then
    # As real images do, it makes its settings at each start, and leaves a cache.
    echo "places=$PLACES" >/etc/notes.conf; date >/var/cache/notes
    trap 'exit 0' TERM
    nc -ll -p "${PORT:-7000}" -e "$0" answer &
    wait $!
    exit 3
fi
read -r word || exit 0
for place in $PLACES $MORE; do
    [ "$word" = list ] || { mkdir -p "$place" && echo "$word" >>"$place/notes" && sync "$place/notes" "$place"; } || exit 1
    echo "${NAME:-}$place $(tr '\n' ' ' 2>/dev/null <"$place/notes")"
done
for peer in $PEERS; do
    said=$(echo "$word" | nc -w 5 "${peer%:*}" "${peer#*:}")
    [ "${said%ok}" != "$said" ] || exit 1
    printf %s "${said%ok}"
done
echo ok
