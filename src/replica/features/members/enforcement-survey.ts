/**
 * Finds the members that have not applied the entry that enabled access control. An open link is no
 * proof, because a member may have just frozen or may lag. The survey notifies a lagging member,
 * which then stops serving its outdated state. That member stays unconfirmed, because it would lose
 * the notification in a restart.
 */
import type { NodeId } from "../../../base/ids.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { StateMachine } from "../../../state/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { ENFORCEMENT_BEGAN } from "../access/methods.js";
import { STATUS } from "./member-status.js";

interface SurveyCore {
  readonly log: Pick<ReplicatedLog, "status" | "members">;
  readonly machine: Pick<StateMachine, "appliedIndex" | "access">;
  readonly rpc: Pick<PeerRpc, "call">;
  readonly time: NodeTime;
}

/** Healthy members need a round trip, and the caller's own timeout must not expire. */
const PATIENCE_MS = 1_000;
/** A member that has been told rejects requests, so healthy members get time to apply the entry. */
const TELL_AFTER_MS = PATIENCE_MS / 2;

interface Survey {
  readonly index: number;
  readonly accessRevision: number;
  readonly startMs: number;
  /** The names of the members that have not confirmed the entry. */
  readonly missing: Map<NodeId, string>;
  readonly asked: Set<NodeId>;
  hasTold: boolean;
  done(missing: readonly string[]): void;
}

export class EnforcementSurveys {
  readonly #core: SurveyCore;
  readonly #running = new Set<Survey>();

  constructor(core: SurveyCore) {
    this.#core = core;
  }

  /** Reports the other members that do not confirm in time what this node has applied so far. */
  start(done: Survey["done"]): void {
    const { log, machine, time } = this.#core;
    const { nodeId } = log.status();
    const others = log.members().filter(({ id }) => id !== nodeId);
    const survey: Survey = {
      index: machine.appliedIndex,
      accessRevision: machine.access.revision,
      startMs: time.nowMs(),
      missing: new Map(others.map(({ id, name }) => [id, name])),
      asked: new Set(),
      hasTold: false,
      done,
    };
    this.#running.add(survey);
    this.#continue(survey);
  }

  tick(): void {
    for (const survey of this.#running) this.#continue(survey);
  }

  /** The change has been applied, so a shutdown must not leave its outcome unknown. */
  finishAll(): void {
    for (const survey of this.#running) {
      this.#tell(survey);
      this.#finish(survey);
    }
  }

  #continue(survey: Survey): void {
    const { missing, asked } = survey;
    const ageMs = this.#core.time.nowMs() - survey.startMs;
    if (ageMs >= TELL_AFTER_MS && !survey.hasTold) this.#tell(survey);
    if (missing.size === 0 || ageMs >= PATIENCE_MS) this.#finish(survey);
    else for (const id of missing.keys()) if (!asked.has(id)) this.#ask(survey, id);
  }

  #tell(survey: Survey): void {
    survey.hasTold = true;
    for (const id of survey.missing.keys())
      this.#core.rpc.call(id, ENFORCEMENT_BEGAN, survey.accessRevision, () => {});
  }

  #ask(survey: Survey, id: NodeId): void {
    survey.asked.add(id);
    this.#core.rpc.call(id, STATUS, {}, status => {
      survey.asked.delete(id);
      if (status !== null && status.appliedIndex >= survey.index) survey.missing.delete(id);
      if (survey.missing.size === 0) this.#finish(survey);
    });
  }

  #finish(survey: Survey): void {
    if (this.#running.delete(survey)) survey.done([...survey.missing.values()]);
  }
}
