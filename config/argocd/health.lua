-- Argo CD health check for MessagingInbox. Only Healthy starts the next sync wave, so a Ready inbox
-- is Healthy even while it is paused or its last pruning run has failed.

local status = obj.status or {}

local function condition(type)
  for _, found in ipairs(status.conditions or {}) do
    if found.type == type then
      return found
    end
  end
  return { status = "Unknown" }
end

local ready = condition("Ready")

if obj.metadata.deletionTimestamp then
  return { status = "Progressing", message = "The resource is being deleted." }
end
if status.observedGeneration ~= obj.metadata.generation or not ready.message then
  return { status = "Progressing", message = "Waiting for the operator to reconcile the resource." }
end

-- Progressing and Suspended keep a sync running, so Argo CD would never apply the commit with the
-- fix. Only a migration, which ends without a commit, may keep it waiting.
local health = "Degraded"
if ready.status == "True" then
  health = "Healthy"
elseif ready.reason == "Progressing" then
  health = "Progressing"
end
return { status = health, message = ready.message }
