using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>
/// The <c>ConfigureAwait</c> for code that both a loop and a user's thread may call. A loop's code must resume on that
/// loop. Any other context, such as a window's, may be blocked until the call ends.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "Code on a loop stays there.")]
internal static class CallerContext
{
    private static bool IsLoop => SynchronizationContext.Current is NodeLoop;

    public static ConfiguredTaskAwaitable OnLoopOrPool(this Task task) => task.ConfigureAwait(IsLoop);

    public static ConfiguredTaskAwaitable<T> OnLoopOrPool<T>(this Task<T> task) => task.ConfigureAwait(IsLoop);

    public static ConfiguredValueTaskAwaitable OnLoopOrPool(this ValueTask task) => task.ConfigureAwait(IsLoop);

    public static ConfiguredValueTaskAwaitable<T> OnLoopOrPool<T>(this ValueTask<T> task) =>
        task.ConfigureAwait(IsLoop);

    public static ConfiguredCancelableAsyncEnumerable<T> OnLoopOrPool<T>(this IAsyncEnumerable<T> items) =>
        items.ConfigureAwait(IsLoop);
}
