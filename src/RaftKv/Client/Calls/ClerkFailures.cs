using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>Chooses the exception for a request that has failed: not applied, or perhaps applied.</summary>
internal static class ClerkFailures
{
    /// <summary>The exception for a request whose budget is used up.</summary>
    /// <param name="asked">The request, for the message.</param>
    /// <param name="budget">The attempts so far.</param>
    /// <param name="inDoubt">Whether the request may have been applied.</param>
    /// <param name="callers">The caller's token.</param>
    /// <param name="closing">Canceled when the Clerk is being disposed.</param>
    public static Exception GivenUp(
        object asked, OperationBudget budget, bool inDoubt, CancellationToken callers, CancellationToken closing)
    {
        (Exception? cause, var why) = callers.IsCancellationRequested
            ? (new OperationCanceledException(callers), "the caller cancelled")
            : closing.IsCancellationRequested
            ? (new ObjectDisposedException(nameof(Clerk)), "the Clerk was disposed")
            : ((Exception?)null, $"{budget.Problems}");
        if (inDoubt)
            return OutcomeUnknown(asked, why, cause);
        if (cause is not null)
            return cause;
        var name = Name(asked);
        return budget.Problems switch
        {
            _ when budget.IsRefused => new ClerkRefusedException($"{why} ({name} was refused by every server)."),
            { SomeRefuse: true } => new ClerkUnavailableException(
                $"{name} was refused by some servers, and the others gave no answer in time: {why}."),
            { SomeWereSent: false, IsEmpty: false } => new ClerkUnavailableException(
                $"{name} could not be sent to any server: {why}."),
            _ => new ClerkUnavailableException($"{name} was not answered in time: {why}."),
        };
    }

    public static KvRejectedException Rejected(object asked, in KvResult result) =>
        new($"{result.Detail} ({Name(asked)} was rejected).") { Refusal = result.Refusal, Found = result.Value };

    public static ClerkOutcomeUnknownException OutcomeUnknown(object asked, string? why, Exception? cause = null) =>
        new($"{Name(asked)} has an unknown outcome: {why}.", cause);

    /// <summary>Names a request. A transaction can have a thousand parts, which would bury the reason.</summary>
    private static string Name(object asked) =>
        asked is KvRequest { Transaction.Count: > 4 and var parts } ? $"Transaction of {parts} parts" : $"{asked}";
}
