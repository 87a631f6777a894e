package holdfast

// traits are the properties of an operation that decide how the client sends and retries it. A test
// compares them with src/protocol/operation-table.ts.
type traits uint8

const (
	read     traits = 1 << iota // Executing the request twice is harmless.
	once                        // No node stores the response, so the request is never resent.
	local                       // A response does not prove that the cluster has a quorum.
	blocking                    // The request may wait in the cluster indefinitely.
	streamed                    // Events follow the response.
)

// traitsOf returns no traits for an ordinary write, which the cluster deduplicates.
func traitsOf(op string) traits {
	switch op {
	case "lock.acquire", "lock.wait", "lock.break", "election.campaign", "queue.claim", "job.claim":
		return blocking
	case "kv.get", "kv.range", "lease.keepalive", "lease.get", "lease.list", "lock.check",
		"lock.inspect", "lock.list", "slot.list", "slot.jobs", "job.get", "job.list", "job.runs",
		"election.leader", "queue.inspect", "queue.list", "queue.items", "sequence.get",
		"sequence.list", "auth.status", "auth.whoami", "user.get", "user.list", "role.get",
		"role.list", "token.list", "job.output", "job.preview", "queue.groups", "queue.tenants", "partition.list",
		"partition.inspect", "diagnosis.mutes", "diagnosis.expectations", "recovery.get",
		"cluster.releases", "queue.find", "namespace.inspect":
		return read
	case "watch.start", "election.observe", "partition.observe":
		return read | streamed
	case "cluster.status", "cluster.members", "diagnosis.list", "diagnosis.explain",
		"diagnosis.find", "diagnosis.history", "election.list", "client.list", "activity.lock",
		"activity.queue", "live.next":
		return read | local
	case "cluster.add", "cluster.promote", "cluster.remove", "cluster.update", "cluster.transfer":
		return once | local
	case "cluster.finalize", "auth.login", "user.add", "user.password",
		"auth.logout", "auth.configure", "user.remove", "user.grant", "user.revoke", "role.add",
		"role.remove", "role.grant", "role.revoke", "token.create", "token.revoke", "namespace.clear":
		return once
	}
	return 0
}
