/** The interface of a discovery service. */

export interface Registration {
  /** Unique among the members of the cluster. */
  readonly id: string;
  /** `name=url`, or several of them with the same name. */
  readonly text: string;
}

/**
 * Methods reject with a ConfigurationError if a retry would not help, and else with another error.
 */
export interface Registry {
  /** The name of the service in messages. */
  readonly name: string;
  /** The number of members that the cluster will have. */
  size(): Promise<number>;
  /** Lists the members in the order in which they registered. */
  registrations(): Promise<readonly Registration[]>;
  /** Has no effect if the id is registered already. */
  register(registration: Registration): Promise<void>;
}
