#!/bin/sh
# Flags are for the server. Other words are a command of their own, such as `sh` or `tnatsd mkpasswd`.
case "${1:--}" in
  -*) exec nats-server "$@" ;;
  *) exec "$@" ;;
esac
