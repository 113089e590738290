# Three members of examples/host/store-axum, for Kubernetes 1.32 or later.
# docs/src/kubernetes.md has the steps.
#
# The list of hosts is in members.yml. Keep it out of this file, and out of the same Helm release:
# if a shorter list and fewer `replicas` are applied together, the pods stop before the list reaches
# them. They remain voters, which can cost the quorum.
apiVersion: v1
kind: Service
metadata:
  name: store-peers
spec:
  clusterIP: None
  # Publish DNS names of unready pods too: a member becomes ready only after the other members have
  # resolved its name.
  publishNotReadyAddresses: true
  selector: {app: store}
  ports:
    - {name: raft, port: 7100}
---
# The service that clients connect to. It sends new connections to the pods that their readiness
# probes have found ready, some seconds ago. This example does not authenticate clients.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  selector: {app: store}
  ports:
    - {name: http, port: 8100}
---
# Lets a drain of nodes evict one pod at a time. It does not hold back a rolling update, scaling or
# "kubectl delete".
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: store}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  serviceName: store-peers
  # Lower this only after the shorter list of members.yml has reached the pods.
  replicas: 3
  # The pod's ordinal is the host's id, and ids start at 1.
  ordinals: {start: 1}
  # No member becomes ready alone, so pods must not wait for each other to start. With this policy,
  # a rolling update can delete a pod while one of a lower number is unready: see preStop below.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  # Never let Kubernetes delete the volumes: a restore and a recovery scale this set to zero.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector:
    matchLabels: {app: store}
  template:
    metadata:
      labels: {app: store}
      annotations: {kubectl.kubernetes.io/default-container: store}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The preStop hook's ten minutes, and the time to close the host.
      terminationGracePeriodSeconds: 660
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: store}
      # Prefers an even spread over the zones, but guarantees nothing: one zone can get a majority.
      # Check where the pods run. DoNotSchedule could leave a pod pending while a zone is down.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: store}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # Adds and removes members to match the list, while this pod leads.
        - name: members
          # The same image as below.
          image: store:1
          # Makes it a sidecar, which runs until the store has stopped, and so during its preStop.
          restartPolicy: Always
          command: [raftcore, members, keep, /data/store, /config/members]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data, readOnly: true}
            # Mount without subPath, so that the pod sees a changed list.
            - {name: config, mountPath: /config, readOnly: true}
      containers:
        - name: store
          # Your image, with store-axum and raftcore in its PATH.
          image: store:1
          command: [store-axum, $(STORE_ID)]
          env:
            - name: STORE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # The founders. Leave them unchanged when you scale. Use DNS names, because a pod's IP
            # address changes.
            - name: STORE_MEMBERS
              value: 1=store-1.store-peers:7100,2=store-2.store-peers:7100,3=store-3.store-peers:7100
            # Listen on all interfaces, because the pod's own DNS name may not resolve yet, or may
            # resolve to its previous address.
            - {name: STORE_LISTEN, value: "0.0.0.0:7100"}
            - {name: STORE_HTTP, value: "0.0.0.0:8100"}
            - {name: STORE_FOLDER, value: /data/store}
            - {name: STORE_TLS, value: /tls}
            # No preferred leaders are set, because a pod's ordinal does not fix its zone.
          ports:
            - {name: raft, containerPort: 7100}
            - {name: http, containerPort: 8100}
          # Keeps new connections away from lagging members, and makes a rolling update wait for the
          # pod that it has just replaced.
          readinessProbe:
            exec:
              command: [raftcore, ready, /data/store]
            periodSeconds: 5
            timeoutSeconds: 15
          # A pod passes the liveness probe without a quorum, and before the cluster is founded. It
          # is restarted only after ten minutes of failures, which leaves time to restore a large
          # state or to inspect a stopped member.
          livenessProbe:
            exec:
              command: [raftcore, alive, /data/store]
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 20
            # The preStop hook also runs before that restart, and must not hold a stuck pod long.
            terminationGracePeriodSeconds: 60
          lifecycle:
            # Leaves the cluster if this host is not listed. Otherwise waits until the others have a
            # quorum without it. A hook can only delay: after ten minutes, the pod stops anyway.
            preStop:
              exec:
                command:
                  - raftcore
                  - wait-safe-to-stop
                  - /data/store
                  - --leave-if-unlisted
                  - /config/members
                  - --timeout
                  - "600"
          resources:
            requests: {cpu: 250m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            # Mount without subPath, so that the pod sees renewed certificates.
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: config, mountPath: /config, readOnly: true}
      volumes:
        - name: config
          configMap: {name: store-members}
        - name: tls
          secret: {secretName: store-tls, defaultMode: 288}  # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
