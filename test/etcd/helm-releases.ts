/**
 * Installs and upgrades the Helm chart with a real API server. No controller runs, so the tests
 * create the volume claims that the StatefulSet controller would create.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { pathOf } from "../../scripts/test/programs.js";
import {
  CHART,
  initialStateOf,
  type Manifest,
  manifestOf,
  NOTIFIER,
  SECURE,
} from "../deploy/chart.js";
import { until } from "../e2e/harness/until.js";
import { ROOT } from "../tidy/repository.js";
import { startJob } from "./formation-job.js";
import type { ApiServer } from "./kubernetes-api.js";
import { output } from "./programs.js";

/** The manifests of release 0.3.0, as `kubectl kustomize` printed them. */
const OLD_MANIFESTS = join(ROOT, "test/deploy/manifests-0.3.0.yaml");

/** Values for the optional parts of the templates, so that the API server validates them too. */
const OPTIONAL = [
  "image.pullPolicy=Always,image.pullSecrets={registry},resources.cpuLimit=2",
  "pod.antiAffinity=preferred,pod.labels.team=a,pod.annotations.note=b,pod.nodeSelector.disk=ssd",
  "pod.tolerations[0].operator=Exists,networkPolicy.clients[0].ipBlock.cidr=10.1.0.0/16",
  "service.annotations.note=c,backup.tokenSecret=token,backup.className=slow,settings.audit-log=-",
  `${NOTIFIER},notifier.tokenSecret=token,notifier.certificateSecret=own,notifier.args={--remind=4h}`,
].join();

/** The API server validates the objects anyway, and downloading its schemas costs seconds of CPU. */
const UPGRADE = ["upgrade", "--install", "holdfast", CHART, "--disable-openapi-validation"];

/** Returns the directory of an earlier release's chart, which is taken from the git history. */
function releasedChart(version: string): string {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-chart-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const commit = RELEASES.find(release => release.version === version)?.commit;
  const input = execFileSync("git", ["archive", `${commit}:deploy/helm/holdfast`], { cwd: ROOT });
  execFileSync("tar", ["-xf", "-"], { cwd: directory, input });
  return directory;
}

async function namespaceIn(server: ApiServer, name: string) {
  const labels = { "pod-security.kubernetes.io/warn": "restricted" };
  await server.ask("POST", "/api/v1/namespaces", { metadata: { name, labels } });
  const base = `/api/v1/namespaces/${name}`;
  const flags = server.flags.flatMap(flag => {
    const [key = "", value] = flag.split("=");
    const renamed: Record<string, string> = {
      "--server": "--kube-apiserver",
      "--certificate-authority": "--kube-ca-file",
      "--token": "--kube-token",
    };
    return key in renamed ? [`${renamed[key]}=${value}`] : [];
  });
  const env = { KUBECONFIG: join(CHART, "no-such-file") };
  const helm = (...args: string[]) => output(pathOf("helm"), [...args, ...flags, "-n", name], env);
  const kubectl = (...args: string[]) =>
    output(pathOf("kubectl"), [...args, ...server.flags, "-n", name], env);
  const list = async (kind: string, path: string): Promise<Manifest[]> => {
    const { items = [] } = (await server.ask("GET", path)).body;
    return items.map(item => ({ ...item, kind }) as unknown as Manifest);
  };
  const jobs = () => list("Job", `/apis/batch/v1/namespaces/${name}/jobs`);
  return {
    helm,
    jobs,
    startJob: async () => startJob(server, name, manifestOf(await jobs(), "Job")),
    initialState: async () =>
      initialStateOf([
        ...(await list("StatefulSet", `/apis/apps/v1/namespaces/${name}/statefulsets`)),
        ...(await list("ConfigMap", `${base}/configmaps`)),
      ]),
    upgrade: (values: string, ...more: string[]) => helm(...UPGRADE, `--set=${values}`, ...more),
    kubectl,
    async claim(...ordinals: number[]) {
      const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } };
      for (const at of ordinals) {
        const claim = { metadata: { name: `data-holdfast-${at}` }, spec };
        await server.ask("POST", `${base}/persistentvolumeclaims`, claim);
      }
    },
    async deleteClaims() {
      const claims = [0, 1, 2].map(at => `pvc/data-holdfast-${at}`);
      await kubectl("delete", "--wait=false", ...claims);
      // No controller runs that would remove the finalizers of the claims.
      await kubectl("patch", ...claims, "--type=merge", '--patch={"metadata":{"finalizers":null}}');
    },
    /** Reports which pods are ready, as the kubelets and the controller would. */
    async report(...ready: boolean[]) {
      const spec = { containers: [{ name: "holdfast", image: "holdfast" }] };
      await server.ask("POST", `${base}/serviceaccounts`, { metadata: { name: "default" } });
      const setStatus = async (path: string, status: object): Promise<void> => {
        const { body } = await server.ask("GET", path);
        expect((await server.ask("PUT", `${path}/status`, { ...body, status })).status).toBe(200);
      };
      for (const [at, isReady] of ready.entries()) {
        await server.ask("POST", `${base}/pods`, { metadata: { name: `holdfast-${at}` }, spec });
        const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
        await setStatus(`${base}/pods/holdfast-${at}`, { conditions });
      }
      const status = { replicas: ready.length, readyReplicas: ready.filter(Boolean).length };
      await setStatus(`/apis/apps/v1/namespaces/${name}/statefulsets/holdfast`, status);
    },
    /** Creates a pod of a restore, with a sidecar such as a service mesh would add. */
    async idlePod() {
      const containers = [
        { name: "proxy", image: "proxy" },
        { name: "holdfast", image: "holdfast", command: ["sleep", "infinity"] },
      ];
      const pod = { metadata: { name: "holdfast-0" }, spec: { containers } };
      await server.ask("POST", `${base}/serviceaccounts`, { metadata: { name: "default" } });
      expect((await server.ask("POST", `${base}/pods`, pod)).status).toBe(201);
    },
    async statefulSet() {
      const path = `/apis/apps/v1/namespaces/${name}/statefulsets/holdfast`;
      return ((await server.ask("GET", path)).body as unknown as Manifest).spec;
    },
    async members() {
      const { body } = await server.ask("GET", `${base}/configmaps/holdfast-members`);
      return (body as unknown as Manifest).data;
    },
  };
}

export function describeHelmReleases(server: () => ApiServer): void {
  describe("with the Helm chart", () => {
    test("changes the size one confirmed member at a time, even across an uninstall", async () => {
      const { upgrade, helm, claim, members } = await namespaceIn(server(), "sizes");
      // The API server rewrites this size as 1Ti, which must not count as a change.
      const same = `${SECURE},${OPTIONAL},storage.size=1024Gi`;
      const notes = await upgrade(same);
      expect(notes).toContain("HOLDFAST_ENDPOINTS=https://holdfast-0.holdfast-nodes:2379,");
      expect(notes).not.toMatch(/warning/i);
      expect(notes).toContain("app.kubernetes.io/name=holdfast-formed");
      await claim(0, 1, 2);
      const added = `${same},membershipChange=added-holdfast-3`;
      await expect(upgrade(`${added},replicas=5`)).rejects.toThrow("member add holdfast-3 --peer");
      const shrinking = /keep the size, set replicas=3.*member remove holdfast-2/s;
      await expect(upgrade(`${same},replicas=1`)).rejects.toThrow(shrinking);
      expect(await members()).toMatchObject({ replicas: "3", state: "new" });
      await upgrade(`${added},replicas=4`);
      await claim(3);
      await upgrade(`${same},replicas=3,membershipChange=removed-holdfast-3`);
      await helm("uninstall", "holdfast");
      await expect(upgrade(`${added},replicas=4`)).rejects.toThrow("delete pvc data-holdfast-3");
      await upgrade(same);
      expect(await members()).toMatchObject({ replicas: "3", state: "existing" });
    });

    test("lets the pods create a cluster only until it has formed, or after a new start", async () => {
      const release = await namespaceIn(server(), "formed");
      const { upgrade, helm, kubectl, claim, report, initialState, jobs } = release;
      await upgrade("image.tag=wrong");
      await upgrade("");
      await claim(0, 1, 2);
      await report(true, true, false);
      const job = await release.startJob();
      await until("the job to wait", () => job.log().includes("not all pods are ready"));
      expect(await initialState()).toBe("new");
      await report(true, true, true);
      expect(await job.exited).toBe(0);
      expect(await initialState()).toBe("existing");

      await report(false, false, false);
      await upgrade("");
      expect(await jobs()).toEqual([]);
      // A hook would delete the record before it creates the record again.
      expect(await helm("get", "hooks", "holdfast")).not.toContain("ConfigMap");
      await helm("rollback", "holdfast", "2");
      expect(await initialState()).toBe("existing");
      await helm("uninstall", "holdfast");
      expect(await upgrade("")).toContain("delete configmap holdfast-formed");
      expect([await initialState(), await jobs()]).toEqual(["existing", []]);

      await helm("uninstall", "holdfast");
      await release.deleteClaims();
      await expect(upgrade("")).rejects.toThrow(/Restore on.*delete configmap holdfast-formed/s);
      expect(await upgrade("restore=true")).toContain("NOT RUNNING");
      await helm("uninstall", "holdfast");
      await kubectl("delete", "configmap", "holdfast-formed");
      await upgrade("");
      expect([await initialState(), (await jobs()).length]).toEqual(["new", 1]);
    });

    test("creates no cluster after an installation for a restore has lost its volumes", async () => {
      const { upgrade, kubectl, initialState } = await namespaceIn(server(), "unrestored");
      await upgrade("restore=true");
      await kubectl("delete", "statefulset/holdfast");
      await upgrade("restore=false");
      expect(await initialState()).toBe("existing");
    });

    test("protects a running cluster without a Job from its next upgrade on", async () => {
      const { upgrade, helm, kubectl, claim, deleteClaims, report, initialState } =
        await namespaceIn(server(), "jobless");
      const jobless = "recordFormation=false";
      await upgrade("");
      await claim(0, 1, 2);
      await report(true, true, false);
      expect(await upgrade(jobless)).toContain("allowNewCluster=false");
      expect(await initialState()).toBe("new");
      await report(true, true, true);
      await upgrade(jobless);
      await helm("rollback", "holdfast", "1");
      expect(await initialState()).toBe("existing");
      await deleteClaims();
      await kubectl("delete", "statefulset/holdfast");
      await upgrade(jobless);
      expect(await initialState()).toBe("existing");
      await helm("uninstall", "holdfast");
      await expect(upgrade(jobless)).rejects.toThrow("delete configmap holdfast-formed");
    });

    test.each([
      ["an upgrade", true],
      ["the Job", false],
    ])("keeps a record of %s across a rollback to the chart of 0.12.0", async (_, isReady) => {
      const release = await namespaceIn(server(), `rollback-${isReady}`);
      const { upgrade, helm, claim, report, initialState, jobs } = release;
      await helm("install", "holdfast", releasedChart("0.12.0"), "--disable-openapi-validation");
      await claim(0, 1, 2);
      await report(true, true, isReady);
      await upgrade("");
      await report(true, true, true);
      if (isReady) expect(await jobs()).toEqual([]);
      else expect(await (await release.startJob()).exited).toBe(0);
      expect(await initialState()).toBe("existing");
      await helm("rollback", "holdfast", "1");
      // The old pod template does not read the record, so the manual has a step after the rollback.
      expect(await initialState()).toBe("new");
      await report(false, false, false);
      await upgrade("image.tag=0.12.0", "--reuse-values");
      expect([await initialState(), await jobs()]).toEqual(["existing", []]);
    });

    test("rejects a rolling update that would stop a second pod, but allows repairs", async () => {
      const { upgrade, report, kubectl } = await namespaceIn(server(), "rollouts");
      await upgrade("image.tag=wrong");
      // Kubernetes replaces the pod with the highest number first, so that pod may be down.
      await report(true, true, false);
      expect(await upgrade("image.tag=a")).toContain("Not all pods are ready");
      await report(false, true, true);
      await expect(upgrade("image.tag=b")).rejects.toThrow("while holdfast-0 is not ready");
      await upgrade("image.tag=a,membershipChange=added-holdfast-0");
      await upgrade("image.tag=b,updateStrategy=OnDelete");
      await expect(upgrade("image.tag=b")).rejects.toThrow("lose its quorum");
      await report(true, true, true);
      expect(await upgrade("image.tag=b")).not.toContain("Not all pods are ready");
      // A StatefulSet from release 0.4.0 has no checksum, and Helm does not own its partition.
      await kubectl("annotate", "statefulset/holdfast", "holdfast/rollout-checksum-");
      await expect(upgrade("updateStrategy=OnDelete")).rejects.toThrow('"rollingUpdate":null');
    });

    test("updates the idle pods of a restore, but no rollback to it replaces a node", async () => {
      const release = await namespaceIn(server(), "restored");
      const { upgrade, helm, kubectl, idlePod, report, statefulSet } = release;
      const keeping = (partition: number) => ({ updateStrategy: { rollingUpdate: { partition } } });
      await upgrade("restore=true,image.tag=wrong");
      await idlePod();
      await upgrade("restore=true");
      expect(await statefulSet()).toMatchObject(keeping(0));
      await kubectl("delete", "statefulset/holdfast", "pod/holdfast-0");
      await upgrade("restore=false");
      await report(true, true, true);
      const running = await statefulSet();
      await expect(helm("rollback", "holdfast", "2")).rejects.toThrow(/has been modified/);
      expect(await statefulSet()).toEqual(running);
      await helm("rollback", "holdfast", "1");
      expect(await statefulSet()).toMatchObject(keeping(3));
      // The template is now idle, but the pods still run nodes.
      await upgrade("restore=true");
      expect(await statefulSet()).toMatchObject(keeping(3));
      await helm("rollback", "holdfast", "3");
      expect(await statefulSet()).toEqual(running);
    });

    test("rejects a rollback to a restore that was cancelled with a rollback", async () => {
      const { upgrade, helm, kubectl, statefulSet } = await namespaceIn(server(), "cancelled");
      await upgrade("restore=false");
      await kubectl("delete", "statefulset/holdfast");
      await upgrade("restore=true,image.tag=wrong");
      await upgrade("restore=true");
      await helm("rollback", "holdfast", "1");
      const running = await statefulSet();
      await expect(helm("rollback", "holdfast")).rejects.toThrow(/has been modified/);
      expect(await statefulSet()).toEqual(running);
    });

    test("takes over the manifests of release 0.3.0, and rejects changes that cannot roll out", async () => {
      const { upgrade, kubectl, claim, members } = await namespaceIn(server(), "adopted");
      await kubectl("apply", "--filename", OLD_MANIFESTS);
      await claim(0, 1, 2);
      const immutable =
        "{.spec.selector}{.spec.serviceName}{.spec.podManagementPolicy}{.spec.volumeClaimTemplates}";
      const shown = () => kubectl("get", "statefulset/holdfast", `--output=jsonpath=${immutable}`);
      const before = await shown();
      // Users of kubectl apply the new manifests in place.
      await kubectl("apply", "--kustomize", join(ROOT, "deploy/kubernetes"), "--dry-run=server");
      await expect(upgrade("", "--take-ownership")).rejects.toThrow("--cascade=orphan");
      // An orphaning delete would wait for the garbage collector, which does not run here.
      await kubectl("delete", "statefulset/holdfast", "cronjob/holdfast-backup");
      await expect(upgrade("replicas=5", "--take-ownership")).rejects.toThrow("has 3 members");
      await upgrade("", "--take-ownership");
      expect(await shown()).toBe(before);
      await expect(upgrade("storage.size=20Gi")).rejects.toThrow("To enlarge the volumes");
      await expect(upgrade("tls.peer.secret=peer")).rejects.toThrow("allowPlaintext=true");
      await expect(upgrade("restore=true")).rejects.toThrow("delete statefulset holdfast");
      await kubectl("delete", "statefulset/holdfast");
      expect(await upgrade("restore=true")).toContain("NOT RUNNING");
      await kubectl("delete", "statefulset/holdfast");
      await upgrade("restore=false");
      expect(await members()).toMatchObject({ state: "existing" });
    });
  });
}
