/**
 * Locks, elections, scheduled jobs, work queues, sequences and keys on a Holdfast cluster. Start
 * with {@link holdfast.client.Holdfast}.
 */
package holdfast.client;
