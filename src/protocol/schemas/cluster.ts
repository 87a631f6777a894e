/** The status of a node and its cluster, and membership changes. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { count, marked, record } from "./fields.js";

const NodeId = Type.String({ pattern: "^[0-9a-f]+$", description: "A node's id: lowercase hex." });
const NodeName = marked(
  "plain",
  Type.String({
    "x-holdfast": "text",
    description:
      "The name of the member. Empty if the member was added without a name and has not started yet.",
  }),
);
const Urls = Type.Array(Type.String());

const Member = record({
  id: NodeId,
  name: NodeName,
  role: Type.Union([Type.Literal("voter"), Type.Literal("learner"), Type.Literal("leaving")], {
    description:
      "A `voter` counts towards the majority. A `learner` receives the log but does not vote. A `leaving` member is being removed, and counts towards the majority until the change is complete.",
  }),
  standby: Type.Optional(
    Type.Boolean({
      description:
        "True for a learner that is kept as a copy for disaster recovery. Otherwise absent.",
    }),
  ),
  peerUrls: Urls,
  clientUrls: Type.Array(Type.String(), {
    description: "The client URLs. Empty until the member has started for the first time.",
  }),
});
export const ClusterStatusParams = record({
  member: Type.Optional(
    Type.String({
      pattern: "^[0-9a-f]+$",
      maxLength: 16,
      description: "The id of another member, which the node asks for its status.",
    }),
  ),
  notify: Type.Optional(
    Type.Boolean({
      description: "On a WebSocket, send one `membersChanged` event when the members next change.",
    }),
  ),
});
export const ClusterStatusResult = record({
  clusterId: Type.String({ description: "16 hex digits, all zeros until the node knows the ID." }),
  nodeId: NodeId,
  name: NodeName,
  version: Type.String(),
  leader: Type.Optional(NodeId),
  term: count("The current term of this node."),
  commitIndex: count("The last log index known to be committed."),
  appliedIndex: count("The last log index that this node has applied."),
  revision: count("The revision of the keyspace on this node."),
  clusterTimeMs: count("The cluster time, as of the last entry that this node has applied."),
  state: Type.Union([
    Type.Literal("starting"),
    Type.Literal("ready"),
    Type.Literal("no-quorum"),
    Type.Literal("stopping"),
  ]),
  waitingFor: Type.Optional(Type.String({ "x-holdfast": "text" })),
  members: Type.Array(Member),
  isUpgradePending: Type.Optional(
    Type.Boolean({
      description:
        "True if this node supports a newer log format than the cluster uses. Always absent in the status of another `member`.",
    }),
  ),
});
export const ClusterMembersParams = record({});
export const ClusterMembersResult = record({ members: Type.Array(Member) });

/** An existing member: its id, or the name that the operator gave it. */
const memberRef = (what: string) =>
  Type.String({
    "x-holdfast": "text",
    minLength: 1,
    maxLength: LIMITS.textBytes,
    description: `${what}: a member's id, or its name; exactly one member must match.`,
  });
const Changed = record({
  member: NodeId,
  members: Type.Array(Member, { description: "All members after the change." }),
});

const PeerUrls = Type.Array(
  Type.String({
    maxLength: LIMITS.peerUrlBytes,
    pattern: "^http://(?:\\[[0-9a-f:.]+\\]|[a-z0-9._-]+):[0-9]{1,5}$",
    description:
      "A URL such as http://10.0.0.4:2380, in lowercase, with a port and without a path.",
  }),
  {
    minItems: 1,
    maxItems: LIMITS.peerUrls,
    description: "The URLs at which the other members will reach the member.",
  },
);

export const ClusterAddParams = record({
  name: Type.Optional(
    marked(
      "plain",
      Type.String({
        "x-holdfast": "text",
        pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$",
        description:
          "The --name of the member: 1 to 63 letters, digits, dots, dashes or underscores. If omitted, the member is identified by its URLs and takes the name that it is started with.",
      }),
    ),
  ),
  peerUrls: PeerUrls,
  promote: Type.Optional(
    Type.Boolean({
      description: "Promote the member to a voter automatically once it has caught up.",
    }),
  ),
  standby: Type.Optional(
    Type.Boolean({
      description:
        "Keep the member a learner, as a copy for disaster recovery that clients do not use.",
    }),
  ),
});
export const ClusterAddResult = Changed;
export const ClusterPromoteParams = record({
  member: memberRef("The learner to promote"),
  replacing: Type.Optional(memberRef("A member to remove in the same step")),
});
export const ClusterPromoteResult = Changed;
export const ClusterRemoveParams = record({ member: memberRef("The member to remove") });
export const ClusterRemoveResult = Changed;
export const ClusterUpdateParams = record({
  member: memberRef("The member to change"),
  peerUrls: Type.Optional(PeerUrls),
  standby: Type.Optional(
    Type.Boolean({ description: "Instead of changing its URLs, make this learner a standby." }),
  ),
});
export const ClusterUpdateResult = Changed;
export const ClusterTransferParams = record({
  to: Type.Optional(memberRef("The new leader (by default, the follower with the longest log)")),
});
export const ClusterTransferResult = record({ leader: NodeId });
