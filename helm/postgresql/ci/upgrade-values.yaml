# During a major upgrade, with drills.
image: {tag: 18-bookworm}
upgrade: {from: 15-bookworm, start: manual, hold: 30m}
backup:
  url: s3://backups/pg?region=eu-west-1
  existingSecret: keys
  tokenAudience: sts.amazonaws.com
  drill: {schedule: "0 4 * * 0"}
