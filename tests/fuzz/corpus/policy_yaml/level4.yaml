name: level4
roles: [admin]
environments: [production]
rules:
  - {id: 1100, permit: all}
  - {id: 1101, require: expires, tiers: [high], clauses: [{valid_for: 365d}]}
  - {id: 1102, require: traced, environments: [production], kinds: [merge], clauses: [{not_state: [untraced]}]}
