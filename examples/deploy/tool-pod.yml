# A pod that mounts one host's volume. Use it to run the `raftcore` command-line tool while the
# StatefulSet of kubernetes.yml is scaled to zero. docs/src/kubernetes.md has the steps.
apiVersion: v1
kind: Pod
metadata:
  # This pod omits the label "app: store", so that the services and the disruption budget ignore it.
  name: store-1-tool
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  restartPolicy: Never
  # Keep the grace period short, because `sleep` ignores SIGTERM when it runs as process 1.
  terminationGracePeriodSeconds: 1
  # The same user as in kubernetes.yml, so that the host can use the files that the tool writes.
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: tool
      # The same image as in kubernetes.yml.
      image: store:1
      command: [sleep, "86400"]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /data}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-store-1}
