#!/bin/sh
# Flags are for the server. Other words are a command of their own, such as `sh` or `tnatsd mkpasswd`.
case "${1:--}" in
  -*) ;;
  *) exec "$@" ;;
esac

# Commands for the official image give --routes with its default file, which opens the cluster port. Ours does not, so it is
# opened here, with the login of the first route.
routes= cluster= before=
for word; do
  case "$before $word" in
    *" -cluster" | *" --cluster" | *" -cluster="* | *" --cluster="*) cluster=given ;;
    "-routes "* | "--routes "*) routes=$word ;;
    *" -routes="* | *" --routes="*) routes=${word#*=} ;;
    "-c "* | "--config "* | "-config "*) [ "$word" -ef /nats-server.conf ] || cluster=given ;;
    *" -c="* | *" --config="* | *" -config="*) [ "${word#*=}" -ef /nats-server.conf ] || cluster=given ;;
  esac
  before=$word
done
if [ -n "$routes" ] && [ -z "$cluster" ] && ! grep -qs '^ *cluster' /nats-server.conf; then
  first=${routes%%,*}
  first=${first#*://}
  case "$first" in
    *:*@*)
      login=${first%@*}
      exec nats-server --cluster "nats://${login%%:*}:${login#*:}@0.0.0.0:6222" "$@"
      ;;
  esac
fi
exec nats-server "$@"
