using System.Runtime.CompilerServices;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.World;

/// <summary>
/// Fails the run if a message changes after it was sent. Both hosts hold the same object, so the change would reach the
/// other host without a message.
/// </summary>
internal sealed class SentMessages
{
    public const string Property = "a message does not change";

    private const int MostWatched = 4096;

    /// <summary>
    /// The caller of a world may run it in many short steps. Only so many messages outlast such a step.
    /// </summary>
    private const int KeptAfterCheck = 16;

    /// <summary>
    /// A run hashes so many values for each type of messages, and then one more for each message. So it watches all
    /// rare messages, and a sample of the frequent and large ones.
    /// </summary>
    private const int FirstCredit = 500;

    private readonly Scheduler _scheduler;
    private readonly MessageFingerprint _fingerprint;
    private readonly Queue<Sent> _watched = [];
    private readonly Dictionary<Type, StrongBox<long>?> _credits = [];

    public SentMessages(Scheduler scheduler) => (_scheduler, _fingerprint) = (scheduler, new(Handles));

    /// <summary>The types whose objects may change.</summary>
    public List<Type> Handles { get; } = [];

    /// <summary>Begins to watch a message.</summary>
    /// <returns>Null if it is not watched.</returns>
    public Sent? Watch(SimNode sender, SimNode receiver, object message)
    {
        var body = Mailbox.BodyOf(message);
        if (!_credits.TryGetValue(body.GetType(), out var credit))
            _credits[body.GetType()] = credit = MessageFingerprint.CanChange(body) ? new(FirstCredit) : null;
        if (credit is null || ++credit.Value < 0)
            return null;
        var fingerprint = _fingerprint.Of(body);
        credit.Value -= _fingerprint.Cost;
        if (!_fingerprint.HasVariableParts)
            return null;
        var sent = new Sent(sender, receiver, body, _scheduler.NowTicks, fingerprint);
        if (_watched.Count == MostWatched)
            Check(_watched.Dequeue());
        _watched.Enqueue(sent);
        return sent;
    }

    /// <returns>False if the message has changed.</returns>
    public bool Check(Sent sent)
    {
        if (_scheduler.Failure is not null || _fingerprint.Of(sent.Body) == sent.Fingerprint)
            return true;
        _scheduler.Fail(null, new InvariantViolationException(
            Property,
            $"{sent.Sender} sent a {sent.Body.GetType().Name} to {sent.Receiver} at {Seconds.Moment(sent.AtTicks)}, "
            + $"and it has become {MessageText.Of(sent.Body)} since. Both hosts hold the same object. Send a copy, "
            + "and copy what a receiver changes"));
        return false;
    }

    /// <summary>Checks the messages that were delivered, too, because their receivers may have kept them.</summary>
    public void CheckAll()
    {
        foreach (var sent in _watched)
            Check(sent);
        while (_watched.Count > KeptAfterCheck)
            _watched.Dequeue();
    }

    internal sealed record Sent(SimNode Sender, SimNode Receiver, object Body, long AtTicks, int Fingerprint);
}
