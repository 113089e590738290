# A pod that mounts one host's volume, to run the tool raftcore while the StatefulSet of
# kubernetes.yml is scaled to zero. docs/src/deployment.md has the steps.
apiVersion: v1
kind: Pod
metadata:
  # Without the label "app: store", so that the services and the disruption budget ignore this pod.
  name: store-1-tool
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  restartPolicy: Never
  # As process 1, sleep ignores SIGTERM.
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
