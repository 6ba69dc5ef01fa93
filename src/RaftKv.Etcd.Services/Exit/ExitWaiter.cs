namespace RaftKv.Etcd.Exit;

/// <summary>A call that waits for room. The result is false if the call was cancelled.</summary>
internal sealed class ExitWaiter(Reservation reservation, AnswerSize size)
    : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public Reservation Reservation => reservation;

    public AnswerSize Size => size;

    /// <summary>Whether the call is ending, and needs no room any more.</summary>
    public bool IsGone => reservation.Call.IsEnding || Task.IsCompleted;
}
