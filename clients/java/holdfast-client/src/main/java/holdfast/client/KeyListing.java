package holdfast.client;

import java.util.List;

/**
 * The keys with a prefix, as they were at one revision.
 *
 * @param entries the keys with their values, in the order of the keys' bytes
 * @param revision the revision of the listing. A watch from the next revision misses no change.
 */
public record KeyListing(List<KeyValue> entries, long revision) {}
