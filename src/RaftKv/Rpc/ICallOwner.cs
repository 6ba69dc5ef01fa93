namespace RaftKv.Rpc;

/// <summary>The owner of <see cref="PendingCalls"/>, which knows what has become of their requests.</summary>
internal interface ICallOwner
{
    /// <summary>The time stamp of a call's last progress; <see langword="null"/> if there was none.</summary>
    /// <param name="correlation">The call.</param>
    /// <param name="isOnlyServer">See <see cref="CallTimeout.IsOnlyServer"/>.</param>
    long? AdvancedAt(ulong correlation, bool isOnlyServer);

    /// <summary>Handles the end of a call, and returns the result that its caller gets.</summary>
    RpcResult Ending(ulong correlation, in CallRequest request, in RpcResult result) => result;
}
