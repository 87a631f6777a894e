/** The interface of a discovery service. */

export interface Registration {
  /** An ID that is unique among the members of the cluster. */
  readonly id: string;
  /** One or more `name=url` pairs, all with the same name. */
  readonly text: string;
}

/**
 * A discovery service. Its methods reject with a ConfigurationError if a retry would not help, and
 * with another error if the failure may be temporary.
 */
export interface Registry {
  /** The name of the service in messages. */
  readonly name: string;
  /** Returns the number of members that the new cluster will have. */
  size(): Promise<number>;
  /** Lists the members in the order in which they registered. */
  registrations(): Promise<readonly Registration[]>;
  /** Registers a member. Has no effect if the ID is already registered. */
  register(registration: Registration): Promise<void>;
}
