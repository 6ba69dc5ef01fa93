using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// Takes a command of the log through its session and the alarms to the part of the state that runs it, and remembers
/// its result for a retry.
/// </summary>
internal sealed class KvDispatch(KvStateMachine machine)
{
    private readonly KvState _state = machine.State;
    private readonly KvExecution _execution = new(machine.State);

    // The session of the command that runs.
    private ClientSession? _session;

    /// <summary>Whether the command is not done yet, so its result means nothing. Call <see cref="Resume"/>.</summary>
    public bool IsPaused => _execution.IsPaused;

    /// <summary>Applies a command, or its first slice.</summary>
    public KvResult Begin(LogIndex index, KvCommand command)
    {
        _session = null;
        _state.Sessions.Advance(command.TimeMs, command.IsOfVersion3);
        _state.Format.Record(command.Parts.Protocol);
        if (command.Operation == KvOperation.Call)
            ApplyToClass(index, command.Parts.Class, command.Request, command.Parts);
        else if (_state.Class.Code is not null && UnversionedCalls.Unwrap(command) is var (call, stamp))
            ApplyToClass(index, stamp, call, CommandParts.None);
        if (command.Request.IsReadOnly)
            return _execution.Run(command.Request, command.Limits);
        switch (command.Operation)
        {
            case KvOperation.BeginHistory:
                _state.BeginHistory();
                if (command.Parts.Clock > 0)
                    _state.RaiseTo(command.Parts.Clock);
                return KvResult.Applied(_state.Revision);
            case KvOperation.Call when LeaderCalls.Include(command.Request):
                return KvResult.Applied(_state.Revision);
            case KvOperation.ExpireLeases:
                return _execution.Run(command.Request, command.Limits);
            // The leader compacts without a session.
            case KvOperation.Compact when command.ClientId == default:
                return _execution.Run(command.Request, command.Limits);
            case KvOperation.Alarm when command.ClientId == default:
                return SetAlarm(command.Request);
        }

        if (command.Operation == KvOperation.OpenSession)
        {
            var opened = _state.Sessions.Open(
                index, command.ClientId, command.Limits, command.IsOfVersion3, command.Parts.Caller?.User ?? 0);
            return opened with { Revision = _state.Revision };
        }

        if (command.Operation == KvOperation.KeepAlive)
            return _state.Sessions.KeepAlive(index, command) with { Revision = _state.Revision };
        if (command.Operation == KvOperation.CloseSession)
            return _state.Sessions.Close(command) with { Revision = _state.Revision };
        if (_state.Sessions.Admit(index, command, out var answer) is not { } session)
        {
            if (answer.Status != KvStatus.Expired)
                machine.RepeatedWrites++;
            return answer;
        }

        // Remember rejections, too. Otherwise a late duplicate could be applied after the client was told that its
        // write was rejected.
        var refusal = _state.Alarms.RefusalOf(command.Request)
            ?? (command.Parts.HasNoSpace && KeyedCalls.KeyOf(command.Request) is null ? KvRefusal.OutOfSpace : null)
            ?? (command.Request.MayFind ? FindingProblem(session, command.Limits) : null);
        var limits = command.Parts.HidesOwnWrites ? command.Limits with { HidesOwnWrites = true } : command.Limits;
        var result = refusal is not null
            ? new KvResult(KvStatus.Rejected) { Refusal = refusal, Revision = _state.Revision }
            : command.Operation == KvOperation.Alarm ? SetAlarm(command.Request)
            : _execution.Run(
                command.Request, limits, LeaseIds.AtIndex(index, command.ClientId), machine.ViewsOf(command));
        _session = session;
        return End(command, result);
    }

    /// <summary>Applies the next slice of the command that has paused.</summary>
    public KvResult Resume(KvCommand command) => End(command, _execution.Resume());

    private void ApplyToClass(LogIndex index, ClassStamp? stamp, KvRequest call, CommandParts parts)
    {
        // The sessions remember results of the state that was replaced, which differ from server to server.
        if (_state.Class.Apply(index, stamp, call, _state.Format.ChecksTimers, parts))
            _state.Sessions.CloseAll();
    }

    private KvResult SetAlarm(KvRequest request) =>
        (_state.HasHistory ? _state.Alarms.Apply(request) : KvResult.Refused(KvStatus.Rejected, KvReason.NoHistory))
            with
        { Revision = _state.Revision };

    /// <summary>Remembers the result of a write after its last slice.</summary>
    private KvResult End(KvCommand command, in KvResult result)
    {
        if (_execution.IsPaused || _session is null)
            return result;
        _state.Sessions.Remember(_session, new(command.RequestId, result, command.Parts.Caller?.Request ?? 0));
        machine.ViewsOf(command)?.Result = result;
        return result;
    }

    /// <summary>
    /// Why a request must not run if its result may contain large values; <see langword="null"/> if it may.
    /// </summary>
    private KvRefusal? FindingProblem(ClientSession session, KvLimits limits)
    {
        if (session.FoundBytes >= _state.Sizes.FoundBytes)
            return new KvRefusal(
                KvReason.SessionHoldsTooMuch, (ulong)session.FoundBytes, (ulong)_state.Sizes.FoundBytes);
        // In a full store, swaps and transactions must still run, because they may free memory. Another eighth of the
        // quota is for the values they find.
        var most = limits.MaxStoreBytes + (limits.MaxStoreBytes / 8);
        return most > 0 && _state.MemoryBytes > most
            ? new KvRefusal(KvReason.StoreFull, (ulong)_state.MemoryBytes, (ulong)most)
            : null;
    }
}
