#!/usr/bin/env bash
#
# A cron job that is installed on many machines but runs on only one at a time. Requires bash 5 and
# curl.
#
#   cron.sh NAME COMMAND [ARGUMENT...]
#
#   */5 * * * *  cron.sh jobs/report /usr/local/bin/report
#
# NAME is the name of the lock. COMMAND receives the environment variables HOLDFAST_LOCK_KEY and
# HOLDFAST_FENCING_TOKEN. The resource that it writes to should reject tokens lower than the highest
# it has seen. After a successful run, the key "last/NAME" holds the time and the token.
#
# Exits with the exit code of COMMAND, or with 2 for a usage error, 4 if the request was rejected,
# 120 if the lock was not acquired within WAIT_MS, 121 if the lock was lost and COMMAND was stopped,
# 122 if it is unknown whether the lock was acquired, and 123 if no node responded.

set -u

if (($# < 2)) || [[ ! $1 =~ ^[A-Za-z0-9._/-]+$ ]]; then
  echo "usage: ${0##*/} NAME COMMAND [ARGUMENT...]   (NAME of A-Z a-z 0-9 . _ / -)" >&2
  exit 2
fi

name=$1
shift
ttl_ms=${TTL_MS:-15000}    # the lock is released this long after this machine crashes
wait_ms=${WAIT_MS:-60000}  # how long to wait in the lock queue (0 does not wait)
poll_ms=${POLL_MS:-5000}   # the longest wait per request, which must be well below ttl_ms
IFS=', ' read -ra endpoints <<<"${HOLDFAST_ENDPOINTS:-http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379}"

# The Idempotency-Key of this attempt, so that a retried request takes effect only once.
attempt="${HOSTNAME:-host}-$$-$EPOCHREALTIME"

say() { printf '%s: %s\n' "$name" "$*" >&2; }

now_ms() { REPLY=$((${EPOCHREALTIME//[^0-9]/} / 1000)); }

# Sleeps for the given number of milliseconds without starting a process.
nap_ms() { seconds "$1" && read -rt "$REPLY" -u "$nothing" || :; }
exec {nothing}<> <(:)

seconds() { printf -v REPLY '%d.%03d' $(($1 / 1000)) $(($1 % 1000)); }

# call TIMEOUT_MS METHOD PATH [CURL OPTION...]: one request.
# Sets $status and $body. If there is no response, $status is 000 and the next call uses the next
# endpoint.
status=000 body='' at=0
call() {
  local method=$2 path=$3 out
  seconds "$1"
  shift 3
  out=$(curl --silent --max-time "$REPLY" --connect-timeout 2 --request "$method" \
    --write-out '\n%{http_code}' "$@" "${endpoints[at]}$path")
  status=${out##*$'\n'}
  body=${out%$'\n'*}
  if [[ $status == 000 || $status == 503 ]]; then at=$(((at + 1) % ${#endpoints[@]})); fi
}

# field NAME: sets $REPLY to a number or an unquoted string from $body.
field() {
  if [[ $body =~ \"$1\":\"?([^\",}]*) ]]; then REPLY=${BASH_REMATCH[1]}; else REPLY=''; fi
}

# ---- 1. Acquire ------------------------------------------------------------------------------
# Status 202 means that the request is still waiting and must be sent again. With the same key, it
# keeps its position on any node, provided that the next request arrives within one TTL. It could
# therefore outlive this script and block other clients, so the script revokes its lease when it
# gives up. The first 202 arrives immediately and contains the lease ID.

lease=''
leave() { [[ -n $lease ]] && call 2000 POST /v1/lease/revoke --data "{\"lease\":\"$lease\"}"; }
trap leave EXIT

request="\"name\":\"$name\",\"ttlMs\":$ttl_ms,\"owner\":\"${USER:-cron}@${HOSTNAME:-host}\""
if ((wait_ms > 0)); then request+=",\"waitMs\":$wait_ms,\"pollMs\":"; fi
place='' poll=10
now_ms
give_up_ms=$((REPLY + wait_ms + 15000))
while :; do
  if ((wait_ms == 0)); then poll=''; fi
  call $((poll + 5000)) POST /v1/lock/acquire \
    --header "Idempotency-Key: $attempt" --data "{$request$poll}"
  case $status in
    200) break ;;
    202)
      poll=$poll_ms
      field lease && lease=$REPLY
      field position
      if [[ $REPLY != "$place" ]]; then say "waiting, position $REPLY in the queue"; fi
      place=$REPLY
      ;;
    409)
      field message
      say "$REPLY"
      lease='' # the lease ended together with the wait
      exit 120
      ;;
    000 | 503 | 504)
      # There was no response or no leader, so retry the request with the same key.
      now_ms
      if ((REPLY > give_up_ms)); then
        say "no node answered within ${wait_ms} ms; a queued request ends by itself after ${ttl_ms} ms"
        if [[ $status == 504 ]]; then exit 122; else exit 123; fi
      fi
      nap_ms 200
      ;;
    *)
      say "refused ($status): $body"
      exit 4
      ;;
  esac
done

field key && key=$REPLY
field token && token=$REPLY
field lease && lease=$REPLY
say "acquired with token $token"
# A new, empty cluster reuses keys and tokens, but does not know the lease.
known_lease="Holdfast-Known-Lease: $lease"

# ---- 2. Renew the lease ----------------------------------------------------------------------
# The lock is guaranteed for 0.99 TTL after a successful keep-alive was sent, and COMMAND is stopped
# a fifth of the TTL before that. bash has only the wall clock, but if that clock is adjusted, the
# fencing token still protects the resource.

release() {
  [[ -n ${keeper:-} ]] && kill "$keeper" 2>/dev/null
  call 5000 POST /v1/lock/release --header "$known_lease" --data "{\"key\":\"$key\"}"
  if [[ $status == 404 ]]; then
    say "the lock was lost before the release"
  elif [[ $status != 200 ]]; then
    say "not released ($status); the lock passes on when ${ttl_ms} ms are over"
  fi
}
trap release EXIT

# Returns 0 and sets $certain_until_ms if the lease was renewed, 1 if it has ended, or 2 if the
# result is unknown.
keep_alive() {
  now_ms
  local sent_ms=$REPLY
  call $((ttl_ms / 10)) POST /v1/lease/keepalive --data "{\"lease\":\"$lease\"}"
  case $status in
    200) certain_until_ms=$((sent_ms + ttl_ms * 79 / 100)) ;;
    404 | 410) return 1 ;;
    *) return 2 ;;
  esac
}

certain_until_ms=0
until keep_alive; do
  if [[ $status == 404 || $status == 410 ]]; then
    say "lost before it was used"
    exit 121
  fi
  now_ms
  if ((REPLY > give_up_ms)); then
    say "no node confirms the lock"
    exit 123
  fi
  nap_ms 200
done

keep_it() {
  while :; do
    nap_ms $((ttl_ms / 3))
    until keep_alive; do
      now_ms
      if ((REPLY > certain_until_ms)) || [[ $status == 404 || $status == 410 ]]; then
        say "the lock is lost ($status): stopping the command"
        kill -USR1 $$
        exit
      fi
      nap_ms 100
    done
  done
}

# ---- 3. Work, in a process group of its own --------------------------------------------------

lost=''
trap 'lost=yes' USR1
trap 'kill -TERM -- "-$job" 2>/dev/null' INT TERM
set -m
HOLDFAST_LOCK_KEY=$key HOLDFAST_FENCING_TOKEN=$token "$@" &
job=$!
set +m
keep_it &
keeper=$!

code=0
while :; do # a signal interrupts wait; the command may still be running
  wait "$job"
  code=$?
  if [[ -n $lost ]]; then
    kill -TERM -- "-$job" 2>/dev/null
    nap_ms 500
    kill -KILL -- "-$job" 2>/dev/null
    exit 121
  fi
  kill -0 "$job" 2>/dev/null || break
done

# ---- 4. Record the success, if the lock is still held ----------------------------------------
# The cluster checks the lock and writes atomically, so a machine that was suspended here cannot
# overwrite the next holder's record.

if ((code == 0)); then
  call 5000 PUT "/v1/kv/last/$name?heldBy=$name&token=$token" --header "$known_lease" \
    --data "$EPOCHSECONDS token $token"
  case $status in
    200 | 201) ;;
    404 | 409)
      say "the lock was lost before the end: $body"
      exit 121
      ;;
    *) say "last/$name was not written ($status): $body" ;;
  esac
fi
exit "$code" # the trap releases the lock
