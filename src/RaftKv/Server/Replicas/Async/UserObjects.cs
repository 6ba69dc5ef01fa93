namespace RaftKv.Server;

/// <summary>Handles objects of the user's code, whose interfaces the library does not prescribe.</summary>
internal static class UserObjects
{
    /// <summary>Disposes an object in the way that it offers, if any.</summary>
    public static ValueTask DisposeAsync(object value)
    {
        if (value is IAsyncDisposable asynchronous)
            return asynchronous.DisposeAsync();
        (value as IDisposable)?.Dispose();
        return ValueTask.CompletedTask;
    }
}
