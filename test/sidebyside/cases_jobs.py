"""Jobs and cron jobs."""
from kubelet import now

JOB = "Job/j"
CRON = "CronJob/c"
INDEXED = "completionMode: Indexed"
YEARLY = "schedule: '0 0 %d 1 *'"


def of_index(s, index):
    label = f"batch.kubernetes.io/job-completion-index: '{index}'"
    return s.some("Pod", 1, f"metadata: {{labels: {{{label}}}}}, status: {{phase: Running}}")[0]


def case_job_completions(s):
    s.workload(JOB, "completions: 3, parallelism: 2")
    first, second = s.running(2)
    s.look("two run")
    s.report(first, exit_code=0)
    s.running(2)
    s.report(second, exit_code=0)
    s.report(s.running(1)[0], exit_code=0)
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_work_queue(s):
    s.workload(JOB, "parallelism: 2")
    first, second = s.running(2)
    s.report(first, exit_code=0)
    s.status(JOB, "succeeded: 1")
    s.look("the other one goes on")
    s.report(second, exit_code=0)
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_parallelism_changes(s):
    s.workload(JOB, "completions: 5, parallelism: 0")
    s.status(JOB, "ready: 0")
    s.look("none")
    s.patch(JOB, "spec: {parallelism: 3}")
    s.running(3)
    s.patch(JOB, "spec: {parallelism: 1}")
    s.some("Pod", 1)
    s.look("one")


def case_job_backoff_limit(s):
    s.workload(JOB, "backoffLimit: 1", image="fail:1")
    s.condition(JOB, "Failed")
    s.look("failed twice")


def case_job_backoff_limit_counts_restarts(s):
    s.workload(JOB, "backoffLimit: 2", "restartPolicy: OnFailure")
    s.report(s.running(1)[0], restarts=2)
    s.condition(JOB, "Failed")
    s.look("failed")


def case_job_active_deadline_seconds(s):
    s.workload(JOB)
    s.status(JOB, "ready: 1")
    s.patch(JOB, "spec: {activeDeadlineSeconds: 1}")
    s.condition(JOB, "Failed")
    s.look("too late")


def case_job_suspend(s):
    s.workload(JOB, "suspend: true")
    s.condition(JOB, "Suspended")
    s.look("created suspended")
    s.patch(JOB, "spec: {suspend: false}")
    s.status(JOB, "ready: 1")
    s.look("resumed")
    s.patch(JOB, "spec: {suspend: true}")
    s.some("Pod", 0)
    s.look("suspended")


def case_job_ttl_seconds_after_finished(s):
    s.workload(JOB, "ttlSecondsAfterFinished: 3600", image="done:1")
    s.condition(JOB, "Complete")
    s.look("kept")
    s.patch(JOB, "spec: {ttlSecondsAfterFinished: 1}")
    s.gone(JOB)
    s.look("deleted")


def case_job_managed_by(s):
    s.workload("Job/theirs", "managedBy: example.com/other")
    s.workload(JOB, "managedBy: kubernetes.io/job-controller")
    s.status(JOB, "ready: 1")
    s.look("only one runs")


def case_job_manual_selector(s):
    s.workload(JOB, "manualSelector: true, selector: {matchLabels: {app: j}}", image="done:1")
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_indexed(s):
    s.workload(JOB, f"{INDEXED}, completions: 3, parallelism: 2")
    s.report(of_index(s, 1), exit_code=0)
    of_index(s, 2)
    s.look("the second has succeeded")
    for index in (0, 2):
        s.report(of_index(s, index), exit_code=0)
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_indexed_with_a_long_name(s):
    s.workload("Job/" + "a" * 60, f"{INDEXED}, completions: 2, parallelism: 2")
    s.running(2)
    s.look("the names have their index")


def case_job_indexed_shrinks(s):
    s.workload(JOB, f"{INDEXED}, completions: 3, parallelism: 3")
    s.running(3)
    s.patch(JOB, "spec: {completions: 2, parallelism: 2}")
    s.some("Pod", 2)
    s.look("two indexes")


def case_job_backoff_limit_per_index(s):
    s.workload(JOB, f"{INDEXED}, completions: 2, parallelism: 2, backoffLimitPerIndex: 1")
    s.report(of_index(s, 1), exit_code=0)
    s.report(of_index(s, 0), exit_code=1)
    s.report(of_index(s, 0), exit_code=1)
    s.condition(JOB, "Failed")
    s.look("one index has failed")


def case_job_max_failed_indexes(s):
    s.workload(JOB, f"{INDEXED}, completions: 3, parallelism: 3, backoffLimitPerIndex: 0, maxFailedIndexes: 1")
    s.running(3)
    s.report(of_index(s, 0), exit_code=1)
    s.status(JOB, "failedIndexes: '0'")
    s.look("one may fail")
    s.report(of_index(s, 1), exit_code=1)
    s.condition(JOB, "Failed")
    s.look("two may not")


def case_job_pod_failure_policy_fails_job(s):
    s.workload(JOB, "podFailurePolicy: {rules: [{action: Count, onExitCodes: {operator: NotIn, values: [42]}}, "
                    "{action: FailJob, onExitCodes: {containerName: c, operator: In, values: [42]}}]}", image="fail:42")
    s.condition(JOB, "Failed")
    s.look("failed")


def case_job_pod_failure_policy_ignores_eviction(s):
    s.workload(JOB, "backoffLimit: 0, podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, "
                    "status: 'True'}]}]}")
    pod, = s.running(1)
    s.evict(pod)
    s.gone(pod)
    s.running(1)
    s.look("replaced")


def case_job_pod_failure_policy_fails_index(s):
    s.workload(JOB, f"{INDEXED}, completions: 1, backoffLimitPerIndex: 5, "
                    "podFailurePolicy: {rules: [{action: FailIndex, onExitCodes: {operator: In, values: [7]}}]}", image="fail:7")
    s.condition(JOB, "Failed")
    s.look("failed")


def case_job_success_policy_by_indexes(s):
    s.workload(JOB, f"{INDEXED}, completions: 2, parallelism: 2, successPolicy: {{rules: [{{succeededIndexes: '0'}}]}}")
    s.running(2)
    s.report(of_index(s, 0), exit_code=0)
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_success_policy_by_count(s):
    s.workload(JOB, f"{INDEXED}, completions: 3, parallelism: 3, successPolicy: {{rules: [{{succeededCount: 2}}]}}")
    s.running(3)
    s.hold_pods()
    for index in (0, 2):
        s.report(of_index(s, index), exit_code=0)
    s.condition(JOB, "SuccessCriteriaMet")
    s.look("the last pod terminates")


def case_job_pod_replacement_policy_failed(s):
    s.workload(JOB, "podReplacementPolicy: Failed")
    s.hold_pods()
    s.delete(s.running(1)[0])
    s.status(JOB, "terminating: 1")
    s.look("no replacement yet")


def case_job_pod_replacement_policy_terminating(s):
    s.workload(JOB, "podReplacementPolicy: TerminatingOrFailed")
    s.hold_pods()
    s.delete(s.running(1)[0])
    s.status(JOB, "ready: 1, terminating: 1, failed: 1")
    s.look("replaced while it terminates")


def case_job_deleted_with_running_pods(s):
    s.workload(JOB)
    s.running(1)
    s.delete(JOB, "Orphan")
    s.wait(s.running(1)[0], "metadata: {finalizers: null}")
    s.look("the pod is released")


def case_job_counts_a_deleted_pod_as_failed(s):
    s.workload(JOB, "backoffLimit: 0")
    s.status(JOB, "ready: 1")
    s.delete(s.running(1)[0])
    s.condition(JOB, "Failed")
    s.look("failed")


def case_job_with_no_completions_to_do(s):
    s.workload(JOB, "completions: 0")
    s.condition(JOB, "Complete")
    s.look("complete")


def case_job_suspended_has_no_deadline(s):
    s.workload(JOB, "suspend: true, activeDeadlineSeconds: 1")
    s.condition(JOB, "Suspended")
    s.patch(JOB, "spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname: $NS-a}}}}")
    s.look("suspended")


def case_job_fails_only_when_its_pods_have_ended(s):
    s.workload(JOB, "completions: 2, parallelism: 2, backoffLimit: 0")
    s.hold_pods()
    s.report(s.running(2)[0], exit_code=1)
    s.condition(JOB, "FailureTarget")
    s.look("one terminates")
    s.hold_pods(False)
    s.condition(JOB, "Failed")
    s.look("failed")


def case_job_releases_a_pod_whose_labels_change(s):
    s.workload(JOB, "manualSelector: true, selector: {matchLabels: {app: j}}")
    s.status(JOB, "ready: 1")
    s.patch(s.running(1)[0], "metadata: {labels: {app: other}}")
    s.running(2)
    s.look("released and replaced")


def make_due(s, day):
    """Cron jobs run yearly, and are told that they last ran long ago."""
    s.patch(CRON, "spec: {suspend: true, %s}" % (YEARLY % day))
    s.patch(CRON, f"status: {{lastScheduleTime: '{now(-400 * 86400)}'}}", "status")
    s.patch(CRON, "spec: {suspend: false}")


def cron(s, spec="", **more):
    s.workload(CRON, f"{YEARLY % 1}, {spec}", **more)
    make_due(s, 1)


def case_cronjob_schedule_and_job_template(s):
    cron(s, "jobTemplate: {metadata: {labels: {l: a}, annotations: {n: b}}, spec: {backoffLimit: 3}}")
    pod, = s.running(1)
    s.look("running")
    s.report(pod, exit_code=0)
    s.status(CRON, "active: null")
    s.look("finished")


def case_cronjob_time_zone(s):
    cron(s, "timeZone: Asia/Tokyo")
    s.running(1)
    s.look("running")


def case_cronjob_suspend(s):
    s.workload(CRON, f"{YEARLY % 1}, suspend: true")
    s.patch(CRON, f"status: {{lastScheduleTime: '{now(-400 * 86400)}'}}", "status")
    s.look("no job")


def case_cronjob_starting_deadline_seconds(s):
    cron(s, "startingDeadlineSeconds: 1")
    s.look("no job")


def twice(s, policy):
    cron(s, f"concurrencyPolicy: {policy}")
    pod, = s.running(1)
    s.wait(CRON, "status: {active: [{kind: Job}]}")
    make_due(s, 2)
    return pod


def case_cronjob_concurrency_allow(s):
    twice(s, "Allow")
    s.running(2)
    s.look("two jobs")


def case_cronjob_concurrency_forbid(s):
    twice(s, "Forbid")
    s.event("JobAlreadyActive")
    s.look("one job")


def case_cronjob_concurrency_replace(s):
    s.gone(twice(s, "Replace"))
    s.running(1)
    s.look("the second job")


def case_cronjob_successful_jobs_history_limit(s):
    cron(s, "successfulJobsHistoryLimit: 0", image="done:1")
    s.event("SuccessfulDelete")
    s.some("Pod", 0)
    s.look("no job is kept")


def case_cronjob_failed_jobs_history_limit(s):
    cron(s, "failedJobsHistoryLimit: 0, jobTemplate: {spec: {backoffLimit: 0}}", image="fail:1")
    s.event("SuccessfulDelete")
    s.some("Pod", 0)
    s.look("no job is kept")
