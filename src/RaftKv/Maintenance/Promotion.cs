using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Maintenance;

/// <summary>
/// Gives a learner its vote, and shows its progress until then. A large store takes minutes, so the Clerk's timeout
/// only limits the time in which the learner does not advance.
/// </summary>
internal sealed class Promotion(Clerk clerk, NodeId node, TextWriter progress)
{
    /// <summary>A leader that alternates between a few answers shows no progress.</summary>
    private const int RememberedAnswers = 16;

    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(2);

    private readonly Queue<long?> _answers = [];
    private long _reportedAt = clerk.Time.GetTimestamp();
    private string? _reported;
    private long? _advancedAt;

    /// <summary>Whether the Clerk's timeout limits the whole wait.</summary>
    public bool HasDeadline { get; init; }

    /// <summary>See <see cref="MembershipRequest.Force"/>.</summary>
    public bool Force { get; init; }

    private bool KeepsWaiting => !HasDeadline && _advancedAt is { } at && !clerk.HasTimedOut(at);

    /// <returns>The members after the change.</returns>
    /// <exception cref="KvRejectedException">The node cannot get a vote.</exception>
    /// <exception cref="ClerkException">The node has no vote yet.</exception>
    public async Task<Configuration> RunAsync(CancellationToken cancellationToken)
    {
        var change = new MemberChange(MemberChangeKind.Promote, node);
        for (var isRetry = false; ; isRetry = true)
        {
            try
            {
                return await SettledChange.MakeAsync(clerk, change, Force, cancellationToken, NoteAnswer);
            }
            catch (KvRejectedException silent)
                when (silent.Refusal?.Reason == KvReason.LearnerSilent && _advancedAt is not null)
            {
                // A restore fills the heap, so long pauses are common. They are no reason to remove the learner.
                if (!KeepsWaiting)
                    throw new ClerkUnavailableException(silent.Message);
                await clerk.PauseAsync(cancellationToken);
            }
            catch (KvRejectedException) when (isRetry)
            {
                // An earlier attempt may have taken effect late.
                var members = await clerk.GetSettledMembersAsync(cancellationToken);
                if (!members.IsVoter(node))
                    throw;
                return members;
            }
            catch (ClerkException slow) when (slow is ClerkUnavailableException or ClerkOutcomeUnknownException)
            {
                if (!KeepsWaiting || cancellationToken.IsCancellationRequested)
                    throw;
            }
        }
    }

    private void NoteAnswer(KvReply busy)
    {
        NoteAdvance(busy);
        // A reason that never changes is no progress, and the error will name it.
        _reported ??= busy.Detail;
        if (busy.Detail == _reported || clerk.Time.GetElapsedTime(_reportedAt) < _reportInterval)
            return;
        _reportedAt = clerk.Time.GetTimestamp();
        _reported = busy.Detail;
        progress.WriteLine(busy.Detail);
    }

    private void NoteAdvance(KvReply busy)
    {
        if (_answers.Contains(busy.CatchUp))
            return;
        if (_answers.Count > 0)
            _advancedAt = clerk.Time.GetTimestamp();
        if (_answers.Count == RememberedAnswers)
            _answers.Dequeue();
        _answers.Enqueue(busy.CatchUp);
    }
}
