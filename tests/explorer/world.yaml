# What the explorer searches. It reads this file when it starts, so a change needs no build.
#
# An action is "SIGNER+SIGNER VERB WORD..." or "wait 5d". The first signer is the actor, and verbs.c lists the verbs.
# Each event comes one second after the step before it. The words are:
#
#   a subject, a role, a policy   what the action is about
#   a person                      whom it is about; by default the actor
#   an environment, a test        by default the first of the list
#   a model, an endpoint          the scope of a role; an endpoint is also the place of a deployment
#   a cause                       safety, which is the default, fairness, licence or quality
#   to                            "roll-back A to B" restores the version B
#   5d                            when a role, a recipe or an emergency expires, or a withdrawal takes effect
#   a verb                        the kind of step to which the action refers, such as the `fail` that it retracts
#   oldest                        it refers to the oldest such step about its subject, and not to the newest
#   from                          "exempt A from B fail" overrides the failure of B for the version A
#   old-key                       the compromised key is the one before the rotation
#   delayed-2                     the event is drafted before the last two steps, and knows nothing of them
#   last-signature                the key is compromised from its last signature on, and not from its first
#
# A question names a subject, which stands for its files, and perhaps a model, and an environment or an endpoint.

roles: [admin, approver, author, deployer, evaluator, reviewer]
environments: [production, staging]
tests: [accuracy, bias, latency]
models: [scorer, ranker]

people:
  - {name: adam, roles: [admin]}
  - {name: bea, roles: [admin]}
  - {name: cal, roles: [admin]} # the admin whose key is stolen
  - {name: ann, roles: [author, approver, evaluator]}
  - {name: dev, roles: [deployer]}
  - {name: dan} # gets the role deployer for one endpoint
  - {name: eva, roles: [evaluator]}
  - {name: eli, roles: [evaluator]}
  - {name: val, roles: [approver]}
  - {name: vic, roles: [approver]}
  - {name: ria, roles: [reviewer]}
  - {name: rob, roles: [reviewer]}
  - {name: job, roles: [author, deployer], service: true}
  - {name: nat} # a newcomer without a role
  - {name: sam} # sam and sue get roles for scorer
  - {name: sue}
  - {name: ted} # ted and tia get roles for ranker
  - {name: tia}

subjects:
  - {name: base/b}
  - {name: dataset/train}
  - {name: dataset/extra}
  - {name: scorer/1, inputs: [base/b, dataset/train]}
  - {name: scorer/2, inputs: [base/b, dataset/train]} # the service trains it
  - {name: scorer/again, files_of: scorer/1, inputs: [base/b, dataset/train]}
  - {name: scorer/third, files_of: scorer/1, inputs: [base/b, dataset/train]}
  - {name: scorer/mistake, files_of: scorer/1, inputs: [base/b, dataset/extra]}
  - {name: ranker/1, weights_of: scorer/1, inputs: [base/b]}
  - {name: ranker/merge, inputs: [base/b, scorer/1]}
  - {name: endpoint/a, environment: production}
  - {name: endpoint/b, environment: production}

# A permit covers the event types of its verbs, and anybody may record the other types. Votes and approvals of the
# recipe need the role approver, and a required pass the role evaluator.
policies:
  - name: strict
    votes: 2
    excludes_authors: true
    needs_pass: true
    valid_days: 30
    grace_days: 10
    permits:
      - {verbs: [publish, grant, reinstate, compromise], role: admin, signers: 2}
      - {verbs: [upgrade, suspend, revoke-role], role: admin}
      - {verbs: [register, request, retire], role: author}
      - {verbs: [pass, retract], role: evaluator}
      - {verbs: [vote, reject, withdraw-approval, approve-recipe, withdraw-recipe], role: approver}
      - {verbs: [promote, deploy, activate, roll-back, open-emergency], role: deployer}
      - {verbs: [quarantine, quarantine-data, withdraw-data, override], role: reviewer}
      - {verbs: [revoke, revoke-base, release, release-data], role: reviewer, signers: 2}
  - name: small # one person suffices for most things
    votes: 1
    grace_days: 30
    permits:
      - {verbs: [publish, grant, reinstate, compromise, upgrade, suspend, revoke-role], role: admin}
      - {verbs: [pass, retract], role: evaluator}
      - {verbs: [vote, reject, approve-recipe], role: approver}
      - {verbs: [quarantine, quarantine-data, withdraw-data, override, revoke, revoke-base, release, release-data],
         role: reviewer}
  - name: open # the permits for votes, results and corrections name no role
    votes: 1
    needs_pass: true
    grace_days: 10
    permits:
      - {verbs: [publish, grant, reinstate, compromise], role: admin, signers: 2}
      - {verbs: [upgrade, suspend, revoke-role], role: admin}
      - {verbs: [quarantine, quarantine-data, withdraw-data, revoke, revoke-base, release, release-data],
         role: reviewer}
  - name: operations # a reviewer can open an emergency, and has no role for what it allows
    votes: 1
    grace_days: 10
    permits:
      - {verbs: [publish, grant, reinstate, compromise, upgrade, suspend, revoke-role], role: admin}
      - {verbs: [deploy, activate, fail-deployment, end-deployment, roll-back, set-alias, remove-alias], role: deployer}
      - {verbs: [quarantine, revoke, release, override, open-emergency], role: reviewer}
  - name: lax # what an attacker would publish
    grace_days: 90
    permits:
      - {verbs: [publish, grant, reinstate, compromise, upgrade, suspend, revoke-role], role: admin}
      - {verbs: [quarantine], role: reviewer}
  - name: misspelt # no publication can satisfy it, because the field is delay_ms
    grace_days: 10
    permits:
      - {verbs: [publish, grant, reinstate, compromise, upgrade, suspend, revoke-role], role: admin}
      - {verbs: [quarantine], role: reviewer}
    further_rule: "require: notice, events: [policy.published], clauses: [{field: {name: delay, at_least: 1000}}]"

# The admins are locked out if all of these would be denied once every expiring role has ended.
publications: [adam+bea publish lax, adam+cal publish lax, bea+cal publish lax, adam+nat publish lax,
  bea+nat publish lax, cal+nat publish lax, adam publish lax, bea publish lax, cal publish lax, nat publish lax]

starts:
  - name: registered
    actions: [adam add-environment production, adam add-environment staging, dev add-endpoint endpoint/a,
      ann add-model scorer, ann add-model ranker, ann register-base base/b, ann register-data dataset/train,
      ann register-data dataset/extra, ann register scorer/1, ann register ranker/1,
      adam+bea grant sam reviewer scorer, adam+bea grant sue reviewer scorer,
      adam+bea grant ted reviewer ranker, adam+bea grant tia reviewer ranker,
      adam+bea grant tia evaluator ranker, adam+bea grant tia approver ranker]
  - name: tested-by-newcomer
    from: registered
    actions: [adam+cal grant nat evaluator, nat pass scorer/1]
  - name: requested
    from: registered
    actions: [eva pass scorer/1, ann request-with-pass scorer/1]
  - name: voted
    from: requested
    actions: [val vote scorer/1]
  - name: approved # both teams' versions
    from: voted
    actions: [vic vote scorer/1, dev promote scorer/1,
      eva pass ranker/1, ann request ranker/1, val vote ranker/1, tia vote ranker/1, dev promote ranker/1]
  - name: live # and approved for staging, where an emergency is open
    from: approved
    actions: [dev deploy scorer/1 endpoint/a, dev activate scorer/1 endpoint/a,
      ann request scorer/1 staging, val vote scorer/1 staging, vic vote scorer/1 staging, dev promote scorer/1 staging,
      dev open-incident staging, dev open-emergency staging 1d]
  - name: serving # scorer/1 is live at both endpoints, and scorer/2 and ranker/1 can take its place
    from: approved
    actions: [ann register scorer/2, eva pass scorer/2, ann request scorer/2, val vote scorer/2, vic vote scorer/2,
      dev promote scorer/2, ann request scorer/1 staging, val vote scorer/1 staging, vic vote scorer/1 staging,
      dev promote scorer/1 staging, dev add-endpoint endpoint/b, adam+bea grant dan deployer endpoint/a,
      dev deploy scorer/1 endpoint/a, dev activate scorer/1 endpoint/a, dev deploy scorer/1 endpoint/b,
      dev activate scorer/1 endpoint/b, dev set-alias scorer/1, ria open-incident, ria open-emergency 1d]
  - name: renewing # only the promotion is missing
    from: serving
    actions: [ann request scorer/1, val vote scorer/1]
  - name: returned # scorer/1 is live again after a rollback, which still stops ranker/1
    from: serving
    actions: [dev roll-back scorer/1 to scorer/2 endpoint/a, ann request scorer/1, val vote scorer/1,
      dev promote scorer/1, dev deploy scorer/1 endpoint/a, dev activate scorer/1 endpoint/a]
  - name: quarantined
    from: approved
    actions: [ria quarantine scorer/1]
  - name: failed
    from: approved
    actions: [eva fail scorer/1]
  - name: merged
    from: approved
    actions: [ann register-merge ranker/merge, eva pass ranker/merge, ann request ranker/merge,
      val vote ranker/merge, tia vote ranker/merge, dev promote ranker/merge]
  - name: mistaken # dataset/extra has become an input of scorer/1
    from: approved
    actions: [ann register scorer/mistake]
  - name: trained # the recipe has one approval
    from: approved
    actions: [ann add-code, ann propose-recipe scorer/2 eva 300d, val approve-recipe, job+dev start-run scorer/2,
      job+dev complete-run scorer/2, job+dev register-output scorer/2, eva pass scorer/2]
  - name: crowded # the lists of results and findings are at their small caps
    from: approved
    actions: [eva fail scorer/1, eva pass scorer/1, eva fail scorer/1 bias, eva pass scorer/1 bias,
      ria quarantine scorer/1, ria+rob release scorer/1, ted quarantine ranker/1]
  - name: repeated # one more promotion overflows the shortlist of the files
    from: approved
    actions: [ann register scorer/again, ann request scorer/again, val vote scorer/again, vic vote scorer/again,
      dev promote scorer/again,
      ann register scorer/third, ann request scorer/third, val vote scorer/third, vic vote scorer/third]

# A search tries every sequence of its actions and attempts, under each of its policies and from each of its starts.
# Each action must be allowed somewhere within `depth` steps, but an attempt need not. A search without actions has
# those of all searches before it. One with a `level` begins there, and judges the histories that end with an upgrade
# or have reached the newest level.
# With `delays: 2`, it also attempts each event as delayed-1 and as delayed-2.
searches:
  - name: votes
    depth: 5
    policies: [strict, open]
    starts: [requested, voted]
    questions: [scorer/1, scorer/1 staging, scorer/1 ranker]
    actions: [ann request scorer/1, val vote scorer/1, vic vote scorer/1, ann vote scorer/1, vic reject scorer/1,
      dev promote scorer/1, val withdraw-approval scorer/1, eva retract scorer/1 pass, adam revoke-role val approver,
      adam suspend val, adam+bea reinstate val, ann retire scorer/1, wait 30d]
    attempts: [tia vote scorer/1, nat vote scorer/1]
  - name: results
    depth: 5
    policies: [strict, open]
    starts: [approved]
    questions: [scorer/1, ranker/1]
    actions: [eva pass scorer/1, eva fail scorer/1, eva pass scorer/1 bias, ann pass scorer/1, nat pass scorer/1,
      tia fail ranker/1, tia pass ranker/1, eva retract scorer/1 pass, eva retract scorer/1 oldest pass,
      eva retract scorer/1 fail, ria+rob override scorer/1 fail, adam+bea compromise eva last-signature]
    attempts: [ann retract scorer/1 fail]
  - name: teams
    depth: 5
    policies: [strict, small]
    starts: [live]
    questions: [scorer/1, ranker/1, scorer/1 staging]
    actions: [ria quarantine scorer/1, sam quarantine scorer/1, ted quarantine ranker/1, ria quarantine ranker/1,
      dev emergency-quarantine scorer/1 staging, ria+rob release scorer/1, ria+rob release scorer/1 oldest,
      sam+sue release scorer/1, ted+tia release ranker/1, ted+tia revoke ranker/1, ria+rob revoke ranker/1,
      ria+rob override ranker/1 revoke, ria+rob exempt ranker/1 from scorer/1 quarantine]
    attempts: [ted+tia release scorer/1, sam+sue override scorer/1 quarantine]
  - name: data
    depth: 5
    policies: [strict, small]
    starts: [approved]
    questions: [scorer/1, ranker/1]
    actions: [ria withdraw-data dataset/train, ria withdraw-data dataset/train 5d, ria quarantine-data dataset/train,
      ria+rob release-data dataset/train, ria+rob override dataset/train withdraw-data,
      ria+rob override-entirely dataset/train, ria+rob exempt scorer/1 from dataset/train withdraw-data,
      dev deploy scorer/1 endpoint/a, adam+bea publish open, adam+cal publish lax, adam+bea compromise cal, wait 10d]
  - name: sources
    depth: 5
    policies: [strict]
    starts: [merged]
    questions: [ranker/merge, scorer/1]
    actions: [sam quarantine scorer/1, sam+sue release scorer/1, ria+rob revoke scorer/1,
      ria+rob override scorer/1 revoke, ria+rob revoke-base base/b, ria+rob exempt scorer/1 from base/b revoke-base,
      eva fail scorer/1, eva pass scorer/1, tia pass ranker/merge, ria quarantine-data dataset/train,
      ann retire scorer/1]
  - name: recipe
    depth: 5
    policies: [strict, open]
    starts: [trained]
    questions: [scorer/2]
    actions: [vic approve-recipe, nat approve-recipe, val withdraw-recipe, job+dev promote-by-recipe scorer/2,
      eva fail scorer/2, eva retract scorer/2 pass, val withdraw-approval scorer/2, adam revoke-role val approver,
      adam+cal grant nat approver, adam+cal publish lax, adam+bea compromise cal, adam+bea compromise val]
  - name: retraction
    depth: 5
    policies: [strict, open]
    starts: [mistaken]
    questions: [scorer/1]
    actions: [ria+rob retract-registration scorer/mistake, ria+nat retract-registration scorer/mistake,
      ria quarantine-data dataset/extra, ria+rob release-data dataset/extra, ria quarantine scorer/mistake,
      ria+rob exempt scorer/1 from dataset/extra quarantine-data, adam+cal grant nat reviewer, adam+cal publish lax,
      adam+bea compromise cal, adam+bea compromise rob]
    attempts: [ria+rob retract-registration scorer/1]
  - name: keys
    depth: 5
    policies: [strict]
    starts: [voted, approved]
    questions: [scorer/1]
    actions: [vic rotate, adam+bea compromise vic, adam+bea compromise vic old-key, adam+bea compromise dev,
      adam+bea compromise eva, ann request scorer/1, val vote scorer/1, vic vote scorer/1, dev promote scorer/1,
      eli pass scorer/1]
  - name: grants
    depth: 6
    policies: [small, open]
    starts: [requested]
    questions: [scorer/1]
    actions: [adam+cal grant nat approver, adam+bea grant nat approver 5d, adam revoke-role nat approver,
      nat vote scorer/1, dev promote scorer/1, adam+bea compromise cal, wait 10d]
  - name: overrides
    depth: 5
    policies: [strict, open]
    starts: [quarantined, failed]
    questions: [scorer/1]
    actions: [adam+cal grant nat reviewer, adam+cal publish lax, ria+nat override scorer/1 quarantine,
      ria+nat override scorer/1 fail, nat+ria release scorer/1, nat pass scorer/1, eva retract scorer/1 fail,
      adam+bea compromise cal, adam+bea compromise ria, adam+bea compromise eva last-signature]
  - name: forgery
    depth: 6
    policies: [strict, open]
    starts: [requested]
    questions: [scorer/1]
    actions: [adam+cal publish lax, adam publish small, adam grant nat approver, ann request scorer/1,
      nat vote scorer/1, val vote scorer/1, dev promote scorer/1, adam+bea compromise cal]
  - name: forged-evidence
    depth: 5
    policies: [strict]
    starts: [approved]
    questions: [scorer/1]
    actions: [adam+cal publish lax, adam+bea publish lax, nat pass scorer/1, eva fail scorer/1,
      eva retract scorer/1 oldest pass, dev deploy scorer/1 endpoint/a, ria withdraw-data dataset/train,
      adam+bea compromise cal]
  - name: evaluators
    depth: 5
    policies: [open]
    starts: [voted]
    questions: [scorer/1]
    actions: [nat pass scorer/1, eva pass scorer/1 bias, eva retract scorer/1 pass, eva retract scorer/1 oldest pass,
      adam+cal grant nat evaluator, adam revoke-role eva evaluator, dev promote scorer/1, adam+bea compromise cal]
  - name: former-roles # only the approval's own clauses still ask for the evaluator's role
    depth: 5
    policies: [open]
    starts: [approved]
    questions: [scorer/1]
    actions: [adam+bea publish lax, adam+cal grant nat evaluator, nat pass scorer/1, eva fail scorer/1,
      eva retract scorer/1 oldest pass, adam+bea compromise cal]
  - name: later-roles # only a later policy asks for it
    depth: 5
    policies: [lax]
    starts: [tested-by-newcomer]
    questions: [scorer/1]
    actions: [adam+bea publish open, ann request scorer/1, val vote scorer/1, dev promote scorer/1,
      adam+bea compromise cal]
  - name: scopes
    depth: 5
    policies: [small]
    starts: [approved, quarantined, failed]
    questions: [scorer/1, ranker/1]
    actions: [adam+cal grant sam reviewer ranker, adam+cal grant tia evaluator scorer, sam quarantine scorer/1,
      sam release scorer/1, tia pass ranker/1, tia fail ranker/1, eva fail ranker/1, adam+bea compromise cal]
  - name: suspension
    depth: 8
    policies: [small, open]
    starts: [requested]
    questions: [scorer/1]
    actions: [adam suspend val, adam+cal reinstate val, val vote scorer/1, dev promote scorer/1,
      adam+bea compromise cal]
  - name: ended
    depth: 4
    policies: [small]
    starts: [mistaken]
    questions: [scorer/1, ranker/1]
    actions: [ann retire scorer/mistake, ria+rob retract-registration scorer/mistake, sam+sue revoke scorer/mistake,
      ria+rob revoke scorer/mistake, ria+rob override scorer/mistake revoke, ria quarantine scorer/mistake,
      ria+rob release scorer/mistake, eva fail scorer/mistake, eva pass scorer/mistake, ria withdraw-data dataset/extra,
      ria withdraw-data dataset/extra 5d, ria+rob override dataset/extra withdraw-data]
  - name: admins
    depth: 4
    policies: [strict, small]
    starts: [approved]
    questions: [scorer/1]
    actions: [adam+bea suspend cal, adam+bea suspend bea, adam+bea reinstate cal, adam+bea revoke-role adam admin,
      adam+bea grant bea admin 5d, adam+cal grant nat admin, adam+bea compromise cal, adam+bea compromise bea,
      adam+bea publish open, adam+cal publish lax, wait 10d]
    attempts: [adam+bea publish misspelt]
  - name: caps
    depth: 5
    policies: [strict]
    starts: [crowded]
    questions: [scorer/1, ranker/1]
    actions: [eva fail scorer/1, eva pass scorer/1, eva fail scorer/1 latency, eli pass scorer/1, tia fail ranker/1,
      eva retract scorer/1 pass, ria quarantine scorer/1, ria+rob release scorer/1, adam+bea compromise rob]
  - name: shortlist
    depth: 5
    policies: [strict]
    starts: [repeated]
    questions: [scorer/1]
    actions: [dev promote scorer/third, ann retire scorer/1, ann retire scorer/again, ann retire scorer/third,
      val withdraw-approval scorer/again, ria quarantine scorer/1, ria+rob exempt scorer/1 from scorer/1 quarantine,
      ann register scorer/mistake, wait 30d]
  - name: late-results
    depth: 3
    delays: 2
    policies: [strict]
    starts: [merged]
    questions: [scorer/1, ranker/1, ranker/merge]
    actions: [eva pass scorer/1, eva fail scorer/1, eli pass scorer/1 bias, eva pass ranker/1, tia fail ranker/1,
      eva pass ranker/merge, eva retract scorer/1 pass, eva retract scorer/1 fail, ria+rob override scorer/1 fail,
      ria quarantine scorer/1, ria+rob release scorer/1, ria+rob revoke scorer/1, ann retire scorer/1]
  - name: late-approvals
    depth: 4
    delays: 2
    policies: [small, lax]
    starts: [repeated, trained]
    questions: [scorer/1, scorer/2]
    actions: [dev promote scorer/third, vic reject scorer/third, val withdraw-approval scorer/again,
      val withdraw-approval scorer/third, ann request scorer/third, val vote scorer/third,
      dev promote-without-request scorer/third, job+dev promote-by-recipe scorer/2, val withdraw-approval scorer/2,
      ann request scorer/2, vic reject scorer/2, val withdraw-recipe, vic approve-recipe]
  - name: late-roles
    depth: 3
    delays: 2
    policies: [small]
    starts: [requested]
    questions: [scorer/1]
    actions: [adam grant val approver, adam grant val approver 5d, adam revoke-role val approver, adam suspend val,
      adam reinstate val, adam+bea publish open, adam+bea publish lax, val vote scorer/1, dev promote scorer/1]
  - name: further-stops
    depth: 5
    policies: [small]
    starts: [approved]
    questions: [scorer/1, ranker/1]
    actions: [ria quarantine scorer/1, ria quarantine scorer/1 licence, rob quarantine scorer/1,
      sam quarantine scorer/1, sam+ria quarantine scorer/1, ria+rob release scorer/1, ria+rob release scorer/1 oldest,
      sam+sue release scorer/1, ria+rob exempt ranker/1 from scorer/1 quarantine, ria+rob revoke ranker/1,
      ria+rob override ranker/1 revoke, adam+bea compromise rob]
  - name: late-stops
    depth: 4
    delays: 2
    policies: [small]
    starts: [approved]
    questions: [scorer/1]
    actions: [ria quarantine scorer/1, rob quarantine scorer/1, ria+rob release scorer/1,
      ria+rob override scorer/1 quarantine, ria quarantine-data dataset/train, ria+rob release-data dataset/train,
      ria+rob revoke-base base/b, ria+rob override base/b revoke-base]
  - name: late-suspensions
    depth: 5
    delays: 2
    policies: [small]
    starts: [requested]
    questions: [scorer/1]
    actions: [adam suspend val, bea suspend val, adam reinstate val, val vote scorer/1, dev promote scorer/1]
  - name: bases # anybody may record the status of a base under the policy lax
    depth: 4
    delays: 1
    policies: [small, lax]
    starts: [approved]
    questions: [scorer/1, ranker/1]
    actions: [ria quarantine-base base/b, rob quarantine-base base/b licence, ria+rob release-base base/b,
      ria+rob release-base base/b oldest, ria+nat release-base base/b, ria advise base/b, ria deprecate base/b,
      ria+rob revoke-base base/b, ria+rob override base/b revoke-base, adam+cal grant nat reviewer,
      adam+bea compromise cal]
    attempts: [ria release-base base/b, ria+sam release-base base/b]
  - name: late-upgrade # an event of level 7 can be overtaken by a restriction and both upgrades
    level: 7
    depth: 4
    delays: 3
    policies: [small]
    starts: [approved]
    questions: [scorer/1]
    actions: [adam upgrade, eva pass scorer/1, eva fail scorer/1, eva retract scorer/1 pass, adam grant val approver,
      adam revoke-role val approver]
  - name: upgrade-from-6
    level: 6
    depth: 6
    policies: [strict]
    starts: [voted, crowded]
    questions: [scorer/1]
    actions: [adam upgrade, vic vote scorer/1, dev promote scorer/1, eva fail scorer/1, eva pass scorer/1,
      eva retract scorer/1 pass, adam+cal publish lax, adam+bea compromise cal]
  - name: upgrade
    level: 8
    depth: 5
    policies: [strict]
    starts: [voted, live, crowded]
    questions: [scorer/1]
    actions: [adam upgrade, ann request scorer/1, vic vote scorer/1, dev promote scorer/1, eva fail scorer/1,
      eva pass scorer/1, eva retract scorer/1 pass, ria quarantine scorer/1, ria+rob release scorer/1,
      adam+cal publish lax, adam+bea compromise cal, adam+bea compromise rob]
  - name: all
    depth: 3
    policies: [open]
    starts: [live]
    questions: [scorer/1, ranker/1, scorer/1 staging]
  - name: all-elsewhere
    depth: 2
    policies: [strict, small]
    starts: [voted, trained, mistaken]
    questions: [scorer/1, ranker/1, scorer/2]
  - name: all-delayed
    depth: 2
    delays: 1
    policies: [open]
    starts: [live]
    questions: [scorer/1, ranker/1]
  - name: all-upgraded
    level: 8
    depth: 3
    policies: [strict, open]
    starts: [live]
    questions: [scorer/1, ranker/1]
  # These come last, because their actions need the start `serving`.
  - name: rollbacks
    depth: 5
    policies: [operations]
    starts: [serving, returned]
    questions: [scorer/1, scorer/1 endpoint/a, scorer/1 endpoint/b, scorer/1 staging, scorer/2 endpoint/a,
      ranker/1 endpoint/a, ranker/1 endpoint/b]
    actions: [dev roll-back scorer/1 to scorer/2 endpoint/a, dan roll-back scorer/1 to scorer/2 endpoint/a fairness,
      dan roll-back scorer/1 to ranker/1 endpoint/a, dev roll-back scorer/1 to ranker/1 endpoint/b,
      dev roll-back scorer/1 to scorer/2 endpoint/a quality, ria emergency-roll-back scorer/1 to scorer/2 endpoint/a,
      dev roll-back scorer/2 to scorer/1 endpoint/a, adam+bea grant dan deployer endpoint/b,
      dev deploy scorer/1 endpoint/a, ria+rob override endpoint/a roll-back,
      ria+rob override endpoint/a roll-back oldest, ria+rob exempt ranker/1 from endpoint/a roll-back,
      adam+bea compromise rob]
    attempts: [dan roll-back scorer/1 to scorer/2 endpoint/b]
  - name: late-renewals
    depth: 4
    delays: 2
    policies: [operations, lax]
    starts: [renewing]
    questions: [scorer/1 endpoint/a, scorer/1 endpoint/b, ranker/1]
    actions: [dev roll-back scorer/1 to scorer/2 endpoint/a, dan roll-back scorer/1 to ranker/1 endpoint/a,
      ann request scorer/1, val vote scorer/1, dev promote scorer/1, dev promote-without-request ranker/1,
      ria+rob override endpoint/a roll-back]
  - name: late-removals
    depth: 4
    delays: 2
    policies: [operations]
    starts: [serving]
    questions: [scorer/1 endpoint/a, scorer/2 endpoint/a]
    actions: [dev deploy scorer/2 endpoint/a, dev activate scorer/2 endpoint/a, dev deploy scorer/1 endpoint/a,
      dev fail-deployment scorer/2 endpoint/a, dan end-deployment scorer/1 endpoint/a,
      dan roll-back scorer/1 to scorer/2 endpoint/a, dev set-alias scorer/1, dev set-alias scorer/1 staging,
      dev remove-alias scorer/1, ria quarantine scorer/1]
  - name: upgrade-stops
    level: 8
    depth: 4
    delays: 1
    policies: [operations]
    starts: [renewing]
    questions: [scorer/1, scorer/1 endpoint/a, scorer/2 endpoint/a]
    actions: [adam upgrade, dev roll-back scorer/1 to scorer/2 endpoint/a, dev promote scorer/1,
      ria+rob override endpoint/a roll-back, ria quarantine scorer/1, ria+rob release scorer/1, adam suspend val,
      adam reinstate val, dev set-alias scorer/1 staging, dev remove-alias scorer/1]
  - name: all-serving
    depth: 2
    policies: [operations]
    starts: [serving]
    questions: [scorer/1 endpoint/a, scorer/2 endpoint/a, ranker/1]
