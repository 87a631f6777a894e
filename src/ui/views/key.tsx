/**
 * The view of a key, or of a directory of sequenced keys. A program can build its own lock from
 * either, so the view shows leases and order besides the value.
 */
import { maySee, readableSpans } from "../access.js";
import type { ListedKey } from "../key-pages.js";
import { useRecord } from "../key-reads.js";
import { type Reading, useRead } from "../live.js";
import { Card, Command, Empty, Link, Named, Rest, Shown, UserText } from "../parts.js";
import { listOf } from "../route.js";
import { asText, commandText, type Text } from "../words.js";
import { SequencedKeys } from "./related-keys.js";
import { Title } from "./title.js";
import { Value } from "./value.js";

/** Absent if the user may read the key, but may not see the lock with the same name. */
type Lock = Reading<"lock.inspect"> | undefined;

/** The record does not tell whether a directory of etcd's v2 API has a TTL. */
const IN_V2_DIRECTORY = /^\/[^/]+\//;

function Lease({ lease, lock }: { readonly lease: string; readonly lock: Lock }) {
  const exact = lock?.result?.relatedKeys?.exact;
  // The record and the lock are separate reads, and the key may have changed hands between them.
  if (lock === undefined || exact?.lease !== lease) return <code>{lease}</code>;
  return (
    <Shown of={lock}>
      {() => (
        <>
          <code>{lease}</code>
          {exact.owner && (
            <>
              {" of "}
              <UserText text={exact.owner} />
            </>
          )}
          {exact.remainingMs !== undefined && (
            <>
              , expires in <Rest ms={exact.remainingMs} />
            </>
          )}
        </>
      )}
    </Shown>
  );
}

const Purpose = ({ lease, lock }: ListedKey) =>
  lock === undefined ? (
    lease !== undefined && (
      <p class="lead">The key is in use until it is deleted or its lease expires.</p>
    )
  ) : (
    <p class="lead">
      This key is a request for{" "}
      {lock === "" ? "a lock outside this namespace" : <Named kind="lock" name={lock} />}.
    </p>
  );

const Details = ({ record, lock }: { readonly record: ListedKey; readonly lock: Lock }) => (
  <>
    <Purpose {...record} />
    <Card title="Value">
      <Value value={record.value ?? ""} fileName="value" />
      <dl class="facts">
        <dt>Revision</dt>
        <dd>
          {record.modRevision} <span class="soft">(created at {record.createRevision})</span>
        </dd>
        <dt>Lease</dt>
        <dd>
          {record.lease === undefined ? "none" : <Lease lease={record.lease} lock={lock} />}
          {IN_V2_DIRECTORY.test(asText(record.key)) && (
            <span class="soft">
              {" "}
              (if a v2 directory above the key has a TTL, the key expires with it)
            </span>
          )}
        </dd>
      </dl>
      {record.lock === undefined && (
        <p class="soft">
          If a program uses this key as a lock, that lock is held while the key exists.{" "}
          <code>holdfast lock</code> does not wait for this key.
        </p>
      )}
    </Card>
  </>
);

function KeyBody({ name, lock }: { readonly name: Text; readonly lock?: Lock }) {
  const { relatedKeys: { exact, sequenced } = {}, holderCount = 0 } = lock?.result ?? {};
  const reading = useRecord(name, [exact?.createRevision, exact?.lease]);
  const isLine = sequenced !== undefined && exact === undefined;
  const prefix = isLine ? `${asText(sequenced.name)}/` : name;
  return (
    <>
      <Title kind={isLine ? "Sequenced keys" : "Key"} list="keys" name={name}>
        {typeof prefix === "string" && readableSpans(prefix).length > 0 && (
          <Link to={listOf("keys", prefix)} class="soft underlined">
            Keys with this prefix
          </Link>
        )}
      </Title>
      {!isLine && (
        <Shown of={reading}>
          {({ record, hasExisted }) =>
            record === undefined ? (
              <Empty>
                {hasExisted
                  ? "The key was deleted, or its lease expired."
                  : "No key has this name now."}
              </Empty>
            ) : (
              <Details record={record} lock={lock} />
            )
          }
        </Shown>
      )}
      {lock && sequenced && <Shown of={lock}>{() => <SequencedKeys {...sequenced} />}</Shown>}
      {holderCount > 0 && (
        <p>
          A lock or an election has the same name: <Named kind="lock" name={name} />
        </p>
      )}
      <Card title="On the command line">
        {reading.result?.record && <Command text={commandText("get", name)} />}
        <Command text={commandText("who", name)} />
      </Card>
    </>
  );
}

const WithLock = ({ name }: { readonly name: Text }) => (
  <KeyBody name={name} lock={useRead("lock.inspect", { name, limit: 1 })} />
);

export const KeyView = ({ name }: { readonly name: Text }) =>
  maySee(name) ? <WithLock name={name} /> : <KeyBody name={name} />;
