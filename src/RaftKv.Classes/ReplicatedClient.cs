using System.Linq.Expressions;
using System.Reflection;
using RaftKv.Client;

namespace RaftKv.Classes;

/// <summary>
/// Calls the methods of a replicated class. It finds the leader and retries, and a command is never applied twice. Any
/// thread may call it, and calls may run concurrently.
/// </summary>
/// <remarks>
/// A call throws the exceptions of the <see cref="Clerk"/>, with the same meaning. <see cref="KvRejectedException"/>
/// also says that a server does not know the call, that the memory is full, or that a query of a class without a
/// version has thrown.
/// </remarks>
/// <typeparam name="T">The class.</typeparam>
public sealed class ReplicatedClient<T>
    where T : class
{
    private static ReplicatedClass? _known;

    private readonly CallSender _calls;
    private readonly ReplicatedClass _class;

    /// <summary>Creates a client.</summary>
    /// <param name="clerk">A Clerk of the servers that host the class. The caller disposes it.</param>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    public ReplicatedClient(Clerk clerk)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        _class = _known ??= new ReplicatedClass(typeof(T));
        _calls = new CallSender(_class, clerk.ExecuteAsync);
    }

    /// <summary>Runs a command or a query on the servers, and returns its result.</summary>
    /// <param name="call">
    /// One call of a public method, such as <c>shop => shop.Buy(item, DateTime.UtcNow)</c>. The arguments are evaluated
    /// here, once, so they may use the clock and random numbers.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="CommandRefusedException">The method has refused the call.</exception>
    /// <exception cref="MethodFailedException">The method has thrown another exception.</exception>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    /// <exception cref="NotSupportedException">An argument cannot be stored; nothing was sent.</exception>
    /// <exception cref="InvalidOperationException">The method has run, but its result exceeds 1 MiB.</exception>
    public async Task<TResult> CallAsync<TResult>(
        Expression<Func<T, TResult>> call, CancellationToken cancellationToken = default) =>
        (TResult)(await SendAsync(call, cancellationToken))!;

    /// <summary>Runs a command without a result on the servers.</summary>
    /// <inheritdoc cref="CallAsync{TResult}"/>
    public Task CallAsync(Expression<Action<T>> call, CancellationToken cancellationToken = default) =>
        SendAsync(call, cancellationToken);

    /// <summary>Reads constants and captured variables directly, because the interpreter is slow.</summary>
    private static object? Evaluate(Expression argument) => argument switch
    {
        ConstantExpression constant => constant.Value,
        MemberExpression { Member: FieldInfo field, Expression: { } owner } => field.GetValue(Evaluate(owner)),
        _ => Interpret(argument)(),
    };

    private static Func<object?> Interpret(Expression argument)
    {
        try
        {
            var boxed = Expression.Convert(argument, typeof(object));
            return Expression.Lambda<Func<object?>>(boxed).Compile(preferInterpretation: true);
        }
        catch (InvalidOperationException unbound)
        {
            throw new ArgumentException($"The argument '{argument}' uses the state, which only servers have.", unbound);
        }
    }

    private async Task<object?> SendAsync(LambdaExpression call, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(call);
        var (method, arguments) = _class.Parse(call);
        var result = await _calls.SendAsync(method, [.. arguments.Select(Evaluate)], cancellationToken);
        return method.ValueOf(result, _class.Rules);
    }
}
