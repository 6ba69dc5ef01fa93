using System.Diagnostics;
using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

// The ways in for a command. The folders Submissions and Unreadable have the rest.
public sealed partial class Replica<TResult>
{
    /// <summary>A store has none.</summary>
    internal UserCommands<TResult>? UserCommands { get; }

    string? IReplica.CommandFault => UserCommands?.Dropped.Fault;

    string? IReplica.CommandWarning => UserCommands?.Dropped.Warning;

    /// <summary>
    /// Proposes a command if this replica leads. The only voter of a group first waits for its own election. The caller
    /// must not change the memory after that. If a caller retries after <see cref="ProposalStatus.Unknown"/>, the
    /// command may be applied twice, so the state machine must recognize retries.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The state machine cannot read the command, or it exceeds the size of a message: see
    /// <see cref="RpcOptions.MaxBodyBytes"/>.
    /// </exception>
    public Task<ProposalOutcome<TResult>> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        if (WhyRefused(command) is { } problem)
            throw new ArgumentException(problem);
        if (!HasStopped() && _raft.Role == Role.Leader && _machine.DiskWait is { IsWaiting: true })
            return Task.FromResult(_machineWaits);
        return !HasStopped() && AwaitsOwnElection ? ProposeAfterElectionAsync(command) : ProposeCheckedAsync(command);
    }

    /// <summary>
    /// Submits a command at any member. It waits for a leader, passes the command to it, and returns the result of this
    /// replica's state machine. The caller must not change the memory after that. The command is applied at most once,
    /// but a retry after <see cref="ProposalStatus.Unknown"/> may apply it a second time.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="timeout">The longest wait. By default, it is ten seconds and ten election timeouts.</param>
    /// <returns>
    /// The outcome. It is <see cref="ProposalStatus.NotLeader"/> if no leader has taken the command in time, and
    /// <see cref="ProposalStatus.Refused"/> if the leader's build cannot read it.
    /// </returns>
    /// <exception cref="ArgumentException">See <see cref="ProposeAsync"/>. Or the timeout is not positive.</exception>
    /// <exception cref="NotSupportedException">This replica belongs to a store. Use a Clerk instead.</exception>
    public Task<ProposalOutcome<TResult>> SubmitAsync(ReadOnlyMemory<byte> command, TimeSpan? timeout = null) =>
        SubmitOrCancelAsync(command, timeout ?? _options.Raft.CallTimeout, CancellationToken.None);

    /// <summary>Submits a command. A cancellation ends the call soon, like its timeout.</summary>
    internal Task<ProposalOutcome<TResult>> SubmitOrCancelAsync(
        ReadOnlyMemory<byte> command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        if (UserCommands is not { Submissions: var submissions })
            throw new NotSupportedException("A store takes its commands from a Clerk, or from KvServer.ExecuteAsync.");
        if (WhyRefused(command) is { } problem)
            throw new ArgumentException(problem);
        return HasStopped() ? Task.FromResult(Stopped<TResult>())
            : _machine.DiskWait is { IsWaiting: true } ? Task.FromResult(_machineWaits)
            : submissions.SubmitAsync(command, timeout, cancellationToken, _machine.DiskWait?.Token ?? default);
    }

    /// <summary>Proposes a command that is known to be readable and small enough.</summary>
    internal Task<ProposalOutcome<TResult>> ProposeCheckedAsync(ReadOnlyMemory<byte> command, Activity? trace = null)
    {
        if (HasStopped())
            return Task.FromResult(Stopped<TResult>());
        if (Overload is { } busy)
            return Task.FromResult(busy);
        var number = _pending.Register(out var outcome);
        if (trace is not null)
            (Traces ??= new()).Propose(number, trace);
        EnqueueProposal(number, command);
        return outcome;
    }

    internal void EnqueueProposal(long number, ReadOnlyMemory<byte> command)
    {
        if (PacesProposals)
            Pacing.Paced.Add(Input.Propose(number, command));
        else
            _inbox.Add(Input.Propose(number, command));
    }

    internal void ScheduleTurn() => _inbox.ScheduleTurn();

    internal string? WhyTooLong(ReadOnlyMemory<byte> command) => command.Length > MaxCommandBytes
        ? $"The command has {command.Length} bytes; the limit is {MaxCommandBytes}."
        : null;

    void IReplica.Receive(NodeId from, CommandMessage message)
    {
        if (!_raft.IsWithdrawn)
            UserCommands?.Receive(from, message);
    }

    /// <summary>Checks a command of this server's own caller, who gets any exception of the check.</summary>
    private string? WhyRefused(ReadOnlyMemory<byte> command) => WhyTooLong(command) ?? _machine.WhyUnreadable(command);

    /// <summary>An exception of a store's own check is a fault, and says nothing about the command.</summary>
    private string? WhyUnreadable(in LogEntry entry) => entry.Kind != EntryKind.Command ? null
        : UserCommands is { } commands ? commands.WhyUnreadable(entry)
        : _machine.WhyUnreadable(entry.Data);

    private bool AwaitsOwnElection => _raft is { Role: not Role.Leader, IsOnlyVoter: true, IsWithdrawn: false };

    private async Task<ProposalOutcome<TResult>> ProposeAfterElectionAsync(ReadOnlyMemory<byte> command)
    {
        var deadline = Now() + _options.Raft.CallTimeout.Ticks;
        while (!_stopped && AwaitsOwnElection && Now() < deadline)
            await NextTurn.WaitAsync();
        return await ProposeCheckedAsync(command);
    }

    /// <summary>Whether a leader's message has a command that is unreadable, or too long to be sent on.</summary>
    private bool DropsAsUnreadable(in Message message)
    {
        foreach (ref readonly var entry in message.AppendEntries.Entries.Span)
        {
            var isTooLong = entry.Data.Length > MaxCommandBytes;
            var problem = isTooLong
                ? $"has {entry.Data.Length} bytes; the limit is {MaxCommandBytes}"
                : WhyUnreadable(entry);
            if (problem is null)
                continue;
            Notices.Refused(message.From, $"entry {entry.Index}{(isTooLong ? "" : ":")} {problem}");
            UserCommands?.Dropped.Report(message, entry.Index, isTooLong ? $"it {problem}" : problem);
            return true;
        }

        return false;
    }
}
